leveret_tests(server leveret_server leveret_fake_disk SQLite::SQLite3)
test_batch(core/alarms/disk_space core/alarms/idle_memory frontends/amqp/ack_timeouts frontends/amqp/client_output
           frontends/amqp/confirms frontends/amqp/message_frames frontends/amqp/names frontends/amqp/publish_gate
           frontends/amqp/publish_memo frontends/amqp/read_pace)
test_batch(frontends/amqp/route_cache frontends/amqp/server_properties frontends/amqp/sessions
           frontends/amqp/socket_input frontends/amqp/unacked_deliveries core/auth/login broker
           tools/store_check/check_store core/counters/series management/diagnosis/flow_map)
test_batch(management/diagnosis/queue_diagnosis core/durability/data_directory core/durability/solo_sync
           runtime/loop/loop runtime/loop/mailbox runtime/loop/outboxes runtime/loop/socket_events runtime/loop/timers
           runtime/net/listen_address runtime/net/output_queue)
test_batch(runtime/options/options ha/network/tunnel runtime/process/cgroup runtime/process/memory_plan
           runtime/process/printable_text core/queues/death_history core/queues/delayed_message
           core/queues/delivery_count core/queues/message_history core/queues/queue_deletion)
test_batch(runtime/process/log_sink core/queues/under_way core/rate_limits/token_bucket
           ha/replication/database_on_disk ha/replication/entry_log ha/replication/manifest ha/replication/operation
           ha/replication/warm_standby ha/roles/node_lifecycle core/control/control core/control/vhosts)
