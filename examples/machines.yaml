# A service that needs two of the machines that `berth up --dev --machines` simulates. See ../docs/services/agent-groups.md.
name: grow
services:
  worker:
    x-berth:
      driver: process
    command: sleep 86400
    deploy:
      replicas: 4
      resources:
        reservations:
          cpus: "0.5"
          memory: 128M
