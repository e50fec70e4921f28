services:
  leveret:
    image: leveret
    build:
      context: ..
      dockerfile: docker/Dockerfile
    ports:
      # Without 127.0.0.1 in front, other machines can connect, too.
      - "127.0.0.1:5672:5672"
      - "127.0.0.1:15672:15672"
    environment:
      # The user `app` of config/leveret.yaml.
      APP_PASSWORD: ${APP_PASSWORD:-change-me}
    volumes:
      # The directory, for most editors replace a file that they save, and the container would keep
      # the old one.
      - ./config:/etc/leveret:ro
      - data:/var/lib/leveret
    healthcheck:
      test: [CMD, leveret-entrypoint, ping]
      interval: 10s
      timeout: 6s
      retries: 3
      start_period: 30s
    # Each connection takes a descriptor.
    ulimits:
      nofile: 65536
    restart: unless-stopped
    # Time to take leave of the clients in order.
    stop_grace_period: 30s

  prometheus:
    image: prom/prometheus:v3.5.0
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./chart/alerts.yaml:/etc/prometheus/chart/alerts.yaml:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.1.0
    ports:
      - "127.0.0.1:3000:3000"
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/leveret.json
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-change-me}
    volumes:
      - ./grafana/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./grafana/datasources:/etc/grafana/provisioning/datasources:ro
    restart: unless-stopped

volumes:
  data:
  prometheus:
