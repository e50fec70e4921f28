leveret_library(server . process loop net durability queues vhosts amqp rates alarms check amqp/methods routers)
target_sources(leveret_server PRIVATE boost_json.cc)
set_target_properties(leveret_server PROPERTIES UNITY_BUILD OFF)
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
