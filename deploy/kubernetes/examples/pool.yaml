apiVersion: stable.agones.dev/v1alpha1
kind: GameServerNode
metadata:
  name: game
spec:
  replicas: 3
  provider: eks
  config:
    nodegroup: gameserver
  maxGameServerDeletesPerTick: 50
  schedules:
    - name: evening
      timezone: Europe/Berlin
      days: Fri
      from: "17:00"
      to: "24:00"
      replicas: 12
      # Machines take some minutes to boot and to pull images.
      leadSeconds: 300
