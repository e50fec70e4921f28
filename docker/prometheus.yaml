global:
  scrape_interval: 15s
rule_files: [chart/alerts.yaml]
scrape_configs:
  - job_name: leveret
    static_configs:
      - targets: ["leveret:15692"]
  # Four series for each queue.
  - job_name: leveret-queues
    metrics_path: /metrics/detailed
    params: {family: [queue_coarse_metrics, queue_consumer_count]}
    static_configs:
      - targets: ["leveret:15692"]
