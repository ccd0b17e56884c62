# Two web servers that need no Docker: berth up --dev, and then berth apply -f examples/compose.yaml --pool dev
# GREETING=Hi berth apply … rolls out a change. docs/services/README.md explains the rest.
name: hello

services:
  web:
    x-berth:
      driver: process # For a container, name an image instead.
    command:
      - node
      - --eval
      - |
        const { GREETING, SLOT, PORT, BERTH_ADDRESS } = process.env;
        require('node:http').createServer((_, answer) => answer.end(GREETING + ' from slot ' + SLOT + '\n')).listen(PORT, BERTH_ADDRESS);
        console.log('Listening on ' + BERTH_ADDRESS + ':' + PORT);
    environment:
      PATH: ${PATH} # A process inherits nothing, and your node may be in no system directory.
      GREETING: ${GREETING:-Hello}
      SLOT: "{{.Task.Slot}}"
      PORT: 8321
    ports:
      - { published: 8321, target: 8321, mode: host }
    healthcheck:
      test: [CMD, node, --eval, "fetch('http://' + process.env.BERTH_ADDRESS + ':8321')"]
      interval: 10s
    deploy:
      replicas: 2 # The port allows one on each node, and start-first needs the third node.
      update_config:
        order: start-first
        monitor: 2s
        failure_action: rollback
