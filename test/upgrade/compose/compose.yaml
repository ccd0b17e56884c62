# Every key that the first release with services read. applied.json is what that release made of this file.
name: shop

x-base: &base
  image: example/api:${TAG:-1}
  restart: unless-stopped

services:
  plain:
    <<: *base
  full:
    <<: *base
    entrypoint: /bin/start --fast
    command: grep "a\.b" 'c d' e\ f
    env_file: [variables.txt, { path: missing.env, required: false }]
    environment: { VERSION: 1.10, MASK: 0027, SLOT: "{{.Task.Slot}}", ABSENT: null }
    user: "1000"
    working_dir: /srv
    hostname: api
    labels: [a=b=c, bare]
    tty: true
    read_only: true
    cap_drop: [NET_RAW, CHOWN]
    tmpfs: [/tmp, "/run:size=1m"]
    ports: ["127.0.0.1:53-54:5353-5354/udp", { published: 80, target: 8080, mode: host }]
    volumes: [data:/data, "/etc/ssl:/ssl:ro", /cache, { type: tmpfs, target: /t, tmpfs: { size: 4096 } }]
    networks: { front: { aliases: [www] }, back: null }
    configs: [{ source: settings, target: /etc/settings, mode: 0440 }]
    secrets: [key]
    healthcheck: { test: curl -f localhost, interval: 5s, retries: 2, start_period: 1m }
    logging: { driver: local, options: { max-size: 1m } }
    stop_signal: INT
    stop_grace_period: 30s
    deploy:
      replicas: 3
      resources:
        limits: { cpus: 0.5, memory: 1g, pids: 50 }
        reservations: { cpus: 0.25, memory: 64m, devices: [{ capabilities: [gpu], count: 1 }] }
  explicit:
    <<: *base
    stop_signal: SIGTERM
    healthcheck: { disable: true }
  once:
    x-berth: { driver: process }
    command: [echo, done]

volumes: { data: null }
networks: { front: null, back: { name: shared } }
configs: { settings: { content: "mode=fast" } }
secrets: { key: { external: true } }
