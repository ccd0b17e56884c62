# Set your own hours, time zone and sizes. Nodes above the target drain as soon as you apply this, also by day,
# and can lose data. Read docs/node-groups.md#before-you-scale-to-zero first.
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
