# For `promtool test rules`. The instance "bad" has every problem. "good" stays just below each threshold, or
# exceeds it only for a moment.
rule_files: [../../docker/chart/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="leveret",instance="good"}', values: 1x60}
      - {series: 'up{job="leveret",instance="bad"}', values: 0x60}
      - {series: 'rabbitmq_alarms_memory_used_watermark{job="leveret",instance="good"}', values: 0x59 1}
      - {series: 'rabbitmq_alarms_memory_used_watermark{job="leveret",instance="bad"}', values: 1x60}
      - {series: 'rabbitmq_alarms_free_disk_space_watermark{job="leveret",instance="good"}', values: 0x59 1}
      - {series: 'rabbitmq_alarms_free_disk_space_watermark{job="leveret",instance="bad"}', values: 1x60}
      - {series: 'rabbitmq_disk_space_available_bytes{job="leveret",instance="good"}', values: 200x60}
      - {series: 'rabbitmq_disk_space_available_bytes{job="leveret",instance="bad"}', values: 199x60}
      - {series: 'rabbitmq_disk_space_available_limit_bytes{job="leveret",instance="good"}', values: 100x60}
      - {series: 'rabbitmq_disk_space_available_limit_bytes{job="leveret",instance="bad"}', values: 100x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="good",le="0.01"}', values: 0+10x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="bad",le="0.01"}', values: 0+5x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="good",le="1"}', values: 0+10x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="bad",le="1"}', values: 0+10x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="good",le="+Inf"}', values: 0+10x60}
      - {series: 'leveret_fsync_seconds_bucket{job="leveret",instance="bad",le="+Inf"}', values: 0+10x60}
      - {series: 'leveret_messages_lost_total{job="leveret",instance="good"}', values: 7x54 0x5}
      - {series: 'leveret_messages_lost_total{job="leveret",instance="bad"}', values: 0x54 200x5}
      - {series: 'leveret_findings{job="leveret",instance="good",code="down",severity="warning"}', values: 0x59 1}
      - {series: 'leveret_findings{job="leveret",instance="bad",code="down",severity="warning"}', values: 1x60}
      - {series: 'leveret_findings{job="leveret",instance="good",code="no_consumer",kind="mqtt_session"}', values: 1x60}
      - {series: 'leveret_findings{job="leveret",instance="bad",code="no_consumer",kind="queue"}', values: 1x60}
      - {series: 'leveret_findings{job="leveret",instance="good",code="rejected",severity="warning"}', values: 1x60}
      - {series: 'leveret_findings{job="leveret",instance="bad",code="guest_open",severity="warning"}', values: 1x60}
      - {series: 'leveret_oldest_unacked_age_seconds{job="leveret",instance="good"}', values: 600x60}
      - {series: 'leveret_oldest_unacked_age_seconds{job="leveret",instance="bad"}', values: 601x60}
      - {series: 'leveret_certificate_expiry_timestamp_seconds{job="leveret",instance="good"}', values: 1300000x60}
      - {series: 'leveret_certificate_expiry_timestamp_seconds{job="leveret",instance="bad"}', values: 1200000x60}
      - {series: 'leveret_config_reload_failed{job="leveret",instance="good"}', values: 0x59 1}
      - {series: 'leveret_config_reload_failed{job="leveret",instance="bad"}', values: 1x60}
      - {series: 'leveret_config_restart_pending{job="leveret",instance="good"}', values: 0x59 1}
      - {series: 'leveret_config_restart_pending{job="leveret",instance="bad"}', values: 1x60}
      - {series: 'leveret_config_drift{job="leveret",instance="good"}', values: 0x59 1}
      - {series: 'leveret_config_drift{job="leveret",instance="bad"}', values: 1x60}
      - {series: 'leveret_cluster_serving{job="leveret",instance="good"}', values: 1x59 0}
      - {series: 'leveret_cluster_serving{job="leveret",instance="bad"}', values: 0x60}
      - {series: 'leveret_replication_reachable{job="leveret",instance="good"}', values: 1x59 0}
      - {series: 'leveret_replication_reachable{job="leveret",instance="bad"}', values: 0x60}
      - {series: 'leveret_replication_lag_seconds{job="leveret",instance="good"}', values: 5x60}
      - {series: 'leveret_replication_lag_seconds{job="leveret",instance="bad"}', values: 6x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LeveretDown",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretMemoryAlarm",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretDiskAlarm",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretDiskLow",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretDiskSlow",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretMessagesLost",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretManyMessagesLost",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretLinkDown",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretNoConsumer",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretNeedsAttention",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretConsumerStuck",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretCertificateExpires",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretReloadFailed",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretRestartPending",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretConfigDrift",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretNoLeader",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretPeerUnreachable",instance="bad"}', value: 1}
          - {labels: '{alertname="LeveretPeerLags",instance="bad"}', value: 1}
  # A series that is missing, and one that begins with a loss.
  - interval: 1m
    input_series:
      - {series: 'leveret_messages_lost_total{job="leveret",instance="new"}', values: 3x5}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="LeveretDown"}', value: 1}
          - {labels: '{alertname="LeveretMessagesLost",instance="new"}', value: 1}
