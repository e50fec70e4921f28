leveret_tests(server leveret_server leveret_fake_disk SQLite::SQLite3)
test_batch(core/alarms/disk_space core/alarms/idle_memory core/clients/ack_timeouts core/clients/outcome_queue core/clients/client_output
           core/clients/confirms frontends/amqp/message_frames core/clients/names frontends/amqp/publish_gate
           frontends/amqp/publish_memo core/clients/read_pace)
test_batch(core/clients/route_cache frontends/amqp/server_properties core/clients/loop_connections core/clients/second_protocol
           core/clients/socket_input core/clients/unacked_deliveries core/auth/login broker
           tools/store_check/check_store core/counters/series management/diagnosis/flow_map)
test_batch(management/diagnosis/queue_diagnosis core/durability/data_directory core/durability/solo_sync
           core/durability/async_sync
           runtime/loop/loop runtime/loop/mailbox runtime/loop/outboxes runtime/loop/socket runtime/loop/timers
           runtime/net/listen_address runtime/net/output_queue runtime/net/tls_transport runtime/http/codec
           runtime/http/fair_queue runtime/http/gzip)
test_batch(runtime/options/options ha/network/tunnel runtime/process/cgroup runtime/process/memory_plan
           runtime/process/printable_text core/queues/death_history core/queues/delayed_message
           core/queues/delivery_count core/queues/message_history core/queues/queue_deletion
           core/queues/discards core/queues/transient_handover)
test_batch(runtime/process/log_sink core/queues/queue_names core/queues/under_way core/rate_limits/token_bucket
           ha/replication/database_on_disk ha/replication/entry_log ha/replication/manifest ha/replication/operation
           ha/replication/replica ha/replication/warm_standby roles/node_lifecycle core/control/control
           core/control/queue_homes core/control/shared_queue_settings core/control/turn core/control/vhosts)
test_batch(tools/ctl/command_table tools/ctl/errors tools/ctl/rabbitmqadmin tools/ctl/terminal tools/ctl/views
           tools/ctl/move_rule)
test_batch(links/transfer/maker links/transfer/outbox links/shovels/position links/transfer/properties
           management/api/endpoints management/api/lists management/api/message_filter
           management/statistics/low_disks management/statistics/trend links/federation/hops)
test_batch(core/gather/gather_options core/gather/gather_table core/gather/reply_json)
test_batch(core/retained/retained_model core/retained/retained_store core/retained/topic_claims)
