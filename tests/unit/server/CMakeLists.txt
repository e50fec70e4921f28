leveret_tests(server leveret_server leveret_fake_disk SQLite::SQLite3)
test_batch(alarms/disk_space alarms/idle_memory amqp/ack_timeouts amqp/client_output amqp/confirms amqp/message_frames
           amqp/names amqp/publish_gate amqp/publish_memo amqp/read_pace)
test_batch(amqp/route_cache amqp/server_properties amqp/sessions amqp/socket_input amqp/unacked_deliveries auth/login
           broker check/check_store counts/series diagnosis/flow_map)
test_batch(diagnosis/queue_diagnosis durability/data_directory durability/solo_sync loop/loop loop/mailbox
           loop/outboxes loop/socket_events loop/timers net/listen_address net/output_queue)
test_batch(options peers/tunnel process/cgroup process/memory_plan process/printable_text queues/death_history
           queues/delayed_message queues/delivery_count queues/message_history queues/queue_deletion)
test_batch(process/log_sink queues/under_way rates/token_bucket replication/database_on_disk replication/entry_log
           replication/manifest replication/operation replication/warm_copy vhosts/control vhosts/vhosts)
