# Adds a tier to examples/shop.yaml that is called by name: by nginx, as in the manual, and by a program on every node.
services:
  db:
    deploy:
      placement: { constraints: [node.id == n1] }

  api:
    image: ${WEB_IMAGE}
    command: [python3, /programs/web.py, "8000"]
    environment: { PGHOST: shop_db, PGUSER: postgres }
    secrets: [{ source: password, uid: "1000", mode: "0400" }]
    ports: [{ target: 8000, published: 8000, mode: host }]
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8000/
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy:
      replicas: 2
      update_config: { failure_action: rollback, monitor: 2s }

  nginx:
    image: 127.0.0.1:9/nginx
    ports: [{ target: 80, published: 80, mode: host }]
    configs: [{ source: site, target: /etc/nginx/conf.d/default.conf }]
    depends_on:
      api: { condition: service_healthy, restart: true }
    deploy:
      mode: global
      update_config: { parallelism: 0, monitor: 1s }

  caller:
    image: 127.0.0.1:9/web1
    command: [python3, /programs/caller.py, "http://api:8000/"]
    stop_signal: SIGINT
    depends_on:
      api: { condition: service_healthy }
    deploy:
      mode: global
      update_config: { monitor: 1s }

configs:
  site:
    content: "server { listen 80; location / { proxy_pass http://api:8000; } }"

secrets:
  password: { external: true }
