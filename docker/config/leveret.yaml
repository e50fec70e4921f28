# An example configuration for the container; docs/configuration.md describes every key.
# compose.yaml mounts its directory as /etc/leveret.

# Without this section the broker listens on port 5672 of all IPv4 and IPv6 addresses in a
# container. Port 5672 is also what compose.yaml publishes.
listeners:
  - {address: "*", port: 5672}

# This port has no login. compose.yaml lets Prometheus read it.
metrics:
  listeners: [{address: "*"}]

logging:
  level: info

limits:
  # A share of the memory limit of the container, if it has one.
  memory_watermark: 0.6

# Naming a user here does away with guest, and with LEVERET_DEFAULT_USER and its like.
users:
  - name: app
    password_env: APP_PASSWORD   # see `environment` in compose.yaml
    tags: [administrator]

permissions:
  - {user: app, vhost: /, configure: ".*", write: ".*", read: ".*"}

# What is declared here exists before the first client connects.
exchanges:
  - {name: events, type: topic}

queues:
  - {name: jobs}

bindings:
  - {source: events, destination: jobs, routing_key: "job.#"}
