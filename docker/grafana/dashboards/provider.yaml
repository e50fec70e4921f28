apiVersion: 1
providers:
  - {name: leveret, type: file, options: {path: /etc/grafana/provisioning/dashboards}}
