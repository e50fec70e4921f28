global:
  scrape_interval: 15s
rule_files: [chart/alerts.yaml]
scrape_configs:
  - job_name: leveret
    static_configs:
      - targets: ["leveret:15692"]
