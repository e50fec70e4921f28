# Alert rules for Prometheus. Without the chart, the scrape job must be called leveret.
groups:
  - name: leveret
    rules:
      - alert: LeveretDown
        expr: up{job="leveret"} == 0 or absent(up{job="leveret"})
        for: 2m
        labels: {severity: critical}
        annotations: {summary: Prometheus cannot reach the broker.}
      - alert: LeveretMemoryAlarm
        expr: rabbitmq_alarms_memory_used_watermark{job="leveret"} == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: A memory alarm blocks the publishers.}
      - alert: LeveretDiskAlarm
        expr: rabbitmq_alarms_free_disk_space_watermark{job="leveret"} == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: A disk alarm blocks the publishers or stops a follower.}
      - alert: LeveretDiskLow
        expr: >-
          rabbitmq_disk_space_available_bytes{job="leveret"} < 2 * rabbitmq_disk_space_available_limit_bytes{job="leveret"}
          or rabbitmq_disk_space_available_bytes{job="leveret"} < 0.15 * leveret_disk_size_bytes{job="leveret"}
        for: 5m
        labels: {severity: warning}
        annotations: {summary: Less than 15 % of the disk or twice the disk limit is free.}
      - alert: LeveretDiskSlow
        expr: histogram_quantile(0.99, rate(leveret_fsync_seconds_bucket{job="leveret"}[5m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations: {summary: Journal syncs take more than 50 ms.}
      # The second line finds losses before the first scrape of a new pod or leader.
      - alert: LeveretMessagesLost
        expr: >-
          increase(leveret_messages_lost_total{job="leveret"}[15m]) > 0
          or (leveret_messages_lost_total{job="leveret"} > 0 unless leveret_messages_lost_total{job="leveret"} offset 15m)
        labels: {severity: warning}
        annotations: {summary: Messages were lost. Run leveretctl attention.}
      - alert: LeveretManyMessagesLost
        expr: increase(leveret_messages_lost_total{job="leveret"}[15m]) > 100
        labels: {severity: critical}
        annotations: {summary: More than 100 messages were lost in 15 minutes. Run leveretctl attention.}
      - alert: LeveretLinkDown
        expr: leveret_findings{job="leveret",code="down"} > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: A shovel or a federation link is down. Run leveretctl attention.}
      # The severity of this finding depends on whether messages still arrive.
      - alert: LeveretNoConsumer
        expr: sum without (severity) (leveret_findings{job="leveret",code="no_consumer",kind="queue"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: A queue has messages and no consumer. Run leveretctl attention.}
      # All warnings that have no alert of their own.
      - alert: LeveretNeedsAttention
        expr: >-
          leveret_findings{job="leveret",severity="warning",kind!="mqtt_session",
          code!~"down|no_consumer|blocked|disk_near|certificate_.*|reload_failed|config_drift|peer_silent|copy_silent|peer_behind",
          code!~"unroutable|expired|rejected|delivery_limit|dead_letters_lost|queue_deleted|undelivered"} > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The broker reports {{ $labels.code }}. Run leveretctl attention."}
      - alert: LeveretConsumerStuck
        expr: leveret_oldest_unacked_age_seconds{job="leveret"} > 600
        labels: {severity: warning}
        annotations: {summary: A delivery has been unacked for ten minutes.}
      - alert: LeveretCertificateExpires
        expr: leveret_certificate_expiry_timestamp_seconds{job="leveret"} - time() < 14 * 86400
        labels: {severity: warning}
        annotations: {summary: A certificate expires within two weeks.}
      - alert: LeveretReloadFailed
        expr: leveret_config_reload_failed{job="leveret"} == 1
        for: 2m
        labels: {severity: warning}
        annotations: {summary: The last reload failed. Run leveretctl reload --dry-run before any restart.}
      - alert: LeveretRestartPending
        expr: leveret_config_restart_pending{job="leveret"} == 1
        for: 30m
        labels: {severity: warning}
        annotations: {summary: A changed setting needs a restart.}
      - alert: LeveretConfigDrift
        expr: leveret_config_drift{job="leveret"} > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: Objects of the configuration file are missing or differ.}
      - alert: LeveretNoLeader
        expr: leveret_cluster_serving{job="leveret"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: Clients cannot reach a leader through this node.}
      - alert: LeveretPeerUnreachable
        expr: leveret_replication_reachable{job="leveret"} == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: A node or a standby is unreachable.}
      - alert: LeveretPeerLags
        expr: leveret_replication_lag_seconds{job="leveret"} > 5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: A node or a standby is more than five seconds behind.}
