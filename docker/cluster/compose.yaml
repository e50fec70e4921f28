# Three nodes on one host, to try a cluster:
#   export CLUSTER_SECRET=$(openssl rand -hex 32)
#   docker compose -f docker/cluster/compose.yaml up -d --wait
# Clients take localhost:5672, :5673 and :5674 as their list of addresses.
name: leveret-cluster

x-node: &node
  image: leveret
  healthcheck:
    test: [CMD, leveretctl, -q, check_running]
    interval: 5s
    timeout: 6s
    start_period: 30s
  ulimits:
    nofile: 65536
  restart: unless-stopped
  stop_grace_period: 30s

x-environment: &environment
  APP_PASSWORD: ${APP_PASSWORD:-change-me}
  CLUSTER_SECRET: ${CLUSTER_SECRET:?the nodes need a secret of 16 bytes or more}

services:
  a:
    <<: *node
    build: {context: ../.., dockerfile: docker/Dockerfile}
    environment: {<<: *environment, NODE: a}
    ports: ["127.0.0.1:5672:5672", "127.0.0.1:15672:15672"]
    volumes: [".:/etc/leveret:ro", "a:/var/lib/leveret"]
  b:
    <<: *node
    # The image is the one that a builds.
    pull_policy: never
    depends_on: [a]
    environment: {<<: *environment, NODE: b}
    ports: ["127.0.0.1:5673:5672", "127.0.0.1:15673:15672"]
    volumes: [".:/etc/leveret:ro", "b:/var/lib/leveret"]
  c:
    <<: *node
    pull_policy: never
    depends_on: [a]
    environment: {<<: *environment, NODE: c}
    ports: ["127.0.0.1:5674:5672", "127.0.0.1:15674:15672"]
    volumes: [".:/etc/leveret:ro", "c:/var/lib/leveret"]

volumes:
  a:
  b:
  c:
