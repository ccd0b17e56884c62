# A web server, a worker, a database and its migration, on any number of nodes with Docker:
#   DB_PASSWORD=… berth apply -f examples/shop.yaml --pool prod
# docs/services/applications.md explains it, and shows how to put a proxy or a load balancer in front of the web servers.
# apply warns that other nodes cannot reach web and worker by name, which no service here needs.
name: shop

# Every agent of the pool can read these values. For a real password, use `secrets`.
x-database: &database
  PGHOST: db
  PGUSER: postgres
  PGPASSWORD: ${DB_PASSWORD:?choose a password for the database}

services:
  web:
    image: ${WEB_IMAGE:-nginx:1.28-alpine}
    ports: ["80"] # Berth chooses a port of the node for each replica.
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1/
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy:
      replicas: 3
      update_config: { order: start-first, monitor: 2s, failure_action: rollback }

  worker:
    image: ${DB_IMAGE:-postgres:17-alpine}
    command: [sh, -c, "trap exit INT TERM; while true; do psql -c 'INSERT INTO beats DEFAULT VALUES'; sleep 1; done"]
    environment: *database
    tmpfs: /var/lib/postgresql/data # The image declares this VOLUME, in which a client keeps nothing.
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy:
      replicas: 2
      update_config: { monitor: 2s }

  migrate:
    image: ${DB_IMAGE:-postgres:17-alpine}
    command: [psql, -c, "CREATE TABLE IF NOT EXISTS beats (at timestamptz DEFAULT now())"]
    environment: *database
    tmpfs: /var/lib/postgresql/data
    depends_on:
      db: { condition: service_healthy }
    deploy:
      mode: replicated-job

  db:
    image: ${DB_IMAGE:-postgres:17-alpine}
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    # With the same number on the node, the name db works on all nodes. Whoever can reach the node can reach this port.
    ports:
      - { target: 5432, published: 5432, mode: host }
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      test: pg_isready -h 127.0.0.1
      start_period: 1m
    deploy:
      update_config: { monitor: 2s }

volumes:
  data:
