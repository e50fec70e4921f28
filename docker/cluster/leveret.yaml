# The same file for all three nodes of compose.yaml.
cluster:
  name: leveret
  node: ${NODE}
  nodes: {a: "a:5680", b: "b:5680", c: "c:5680"}
  listen: "*:5680"
  secret: ${CLUSTER_SECRET}

users:
  - {name: app, password_env: APP_PASSWORD, tags: [administrator]}

permissions:
  - {user: app, vhost: /, configure: ".*", write: ".*", read: ".*"}
