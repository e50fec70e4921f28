add_library(leveret_server STATIC
  ack_timeouts.cc
  alarms.cc
  boost_json.cc
  broker.cc
  cgroup.cc
  channel.cc
  channel_ack_timeouts.cc
  channel_global_prefetch.cc
  channel_transaction.cc
  check_store.cc
  check_store_report.cc
  confirms.cc
  control.cc
  control_apply.cc
  control_delayed.cc
  control_delete.cc
  control_exchanges.cc
  control_file.cc
  control_load.cc
  control_queues.cc
  control_store.cc
  data_directory.cc
  dead_letter.cc
  dead_letter_kept.cc
  death_history.cc
  definitions_check.cc
  delayed_message.cc
  delivery_count.cc
  direct_reply.cc
  disk_space.cc
  durable_store.cc
  environment.cc
  idle_memory.cc
  joint_publish.cc
  listen_address.cc
  listener.cc
  log_sink.cc
  logging.cc
  loop.cc
  loop_events.cc
  loop_store.cc
  memory.cc
  memory_plan.cc
  message_frames.cc
  message_history.cc
  methods/access.cc
  methods/basic.cc
  methods/basic_consume.cc
  methods/channel.cc
  methods/confirm.cc
  methods/dispatch.cc
  methods/exchange.cc
  methods/queue.cc
  methods/tx.cc
  names.cc
  options.cc
  output_queue.cc
  ping.cc
  printable_text.cc
  processors.cc
  publish.cc
  publish_account.cc
  publish_memo.cc
  publish_rates.cc
  queue_host.cc
  queue_host_deletion.cc
  routers/control_queue_reader.cc
  routers/control_request.cc
  routers/router_messages.cc
  routers/routers.cc
  routers/subscriptions.cc
  server_properties.cc
  session.cc
  session_ack_timer.cc
  session_gate.cc
  session_login.cc
  session_move.cc
  session_output.cc
  signals.cc
  socket_events.cc
  standard_files.cc
  token_bucket.cc
  transport.cc
  unacked_deliveries.cc
  under_way.cc
  whole_publish.cc
)
target_link_libraries(leveret_server
  PUBLIC leveret_exchange leveret_queue leveret_config leveret_protocol Threads::Threads
         Boost::headers spdlog::spdlog
  PRIVATE OpenSSL::Crypto)
target_precompile_headers(leveret_server PRIVATE
  <functional> <map> <memory> <optional> <string> <unordered_map> <vector>
  <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/steady_timer.hpp>
  <boost/unordered/unordered_flat_map.hpp> <spdlog/spdlog.h>)
# Without it ccache cannot serve what is compiled with them.
target_compile_options(leveret_server PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)

add_executable(leveret main.cc)
target_link_libraries(leveret PRIVATE leveret_server)
if(LEVERET_SANITIZE MATCHES "thread")
  target_sources(leveret PRIVATE ${PROJECT_SOURCE_DIR}/tests/thread_sanitizer.cc)
endif()

add_library(leveret_bench_parts STATIC
  tools/bench/backlog.cc
  tools/bench/body.cc
  tools/bench/broker_process.cc
  tools/bench/channel_churn.cc
  tools/bench/channel_confirms.cc
  tools/bench/churn.cc
  tools/bench/client.cc
  tools/bench/connection_churn.cc
  tools/bench/connections.cc
  tools/bench/consumer.cc
  tools/bench/declare_churn.cc
  tools/bench/echo.cc
  tools/bench/event_loop.cc
  tools/bench/fanout.cc
  tools/bench/fdatasync.cc
  tools/bench/fixed_rate.cc
  tools/bench/hold.cc
  tools/bench/mixed.cc
  tools/bench/options.cc
  tools/bench/pipeline.cc
  tools/bench/poller.cc
  tools/bench/publisher.cc
  tools/bench/queues.cc
  tools/bench/report.cc
  tools/bench/script.cc
  tools/bench/throughput.cc
  tools/bench/topology.cc
  tools/bench/workers.cc
)
target_link_libraries(leveret_bench_parts PUBLIC leveret_protocol Threads::Threads)

add_executable(leveret-bench tools/leveret_bench.cc)
target_link_libraries(leveret-bench PRIVATE leveret_bench_parts)
