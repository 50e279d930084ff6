# A local Parley with its monitoring: docker compose up --build. See docs/operations/compose.md.
# It is not for production: the passwords are in this file, and the ports are published on loopback only.
name: parley

x-parley: &parley
  build: {context: ../.., dockerfile: deploy/Dockerfile}
  read_only: true
  cap_drop: [ALL]
  environment:
    PARLEY_REDIS: redis://redis:6379
    SHOP_DB: postgres://shop:shop@postgres:5432/shop
    OTEL_METRICS_EXPORTER: none # Jaeger takes only spans
    OTEL_LOGS_EXPORTER: none
  volumes:
    - ./parley:/etc/parley:ro # the folder, because a mounted file would not follow an editor's rename
    - modules:/modules:ro

services:
  redis:
    image: redis:8.2
    command: [redis-server, --appendonly, "yes", --maxmemory, 1gb, --maxmemory-policy, noeviction]
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["redis:/data"]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 2s, retries: 30}

  postgres:
    image: postgres:17
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: shop, POSTGRES_DB: shop}
    volumes:
      - postgres:/var/lib/postgresql/data
      - ../../plugins/examples/stock/schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    # Over TCP, because the server that runs the schema listens only on its socket.
    healthcheck: {test: [CMD, pg_isready, --host, 127.0.0.1, --username, shop], interval: 2s, retries: 30}

  # Compiles the example plugin in the image's build stage, because the host's image has no Go.
  modules:
    build: {context: ../.., dockerfile: deploy/Dockerfile, target: build}
    command: [/out/parley, plugin, build, ./plugins/examples/stock, --out, /modules/stock.wasm]
    volumes: ["modules:/modules"]

  migrate:
    <<: *parley
    command: [database, migrate, --file, /etc/parley/parley.yaml]
    depends_on:
      postgres: {condition: service_healthy}

  parley:
    <<: *parley
    command: [serve, --file, /etc/parley/parley.yaml, --watch]
    ports: ["127.0.0.1:8080:8080"]
    restart: on-failure
    stop_grace_period: 50s # host.drain and 20 s
    depends_on:
      redis: {condition: service_healthy}
      modules: {condition: service_completed_successfully}
      migrate: {condition: service_completed_successfully}
      jaeger: {condition: service_started}

  jaeger:
    image: jaegertracing/jaeger:2.12.0
    command: [--config=/etc/jaeger/config.yaml]
    ports: ["127.0.0.1:16686:16686"]
    volumes: ["./jaeger:/etc/jaeger:ro"]

  prometheus:
    image: prom/prometheus:v3.5.0
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, --enable-feature=exemplar-storage]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../helm/parley/dashboards/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.1
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Editor # a viewer cannot follow an exemplar to its trace
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /dashboards/operations.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/datasources:/etc/grafana/provisioning/datasources:ro
      - ./grafana/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ../helm/parley/dashboards:/dashboards:ro

volumes:
  redis:
  postgres:
  prometheus:
  modules:
