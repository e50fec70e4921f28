find_package(benchmark REQUIRED)

add_executable(codec_bench codec_bench.cc)
target_link_libraries(codec_bench PRIVATE leveret_protocol benchmark::benchmark_main)

add_executable(journal_bench journal_bench.cc)
target_link_libraries(journal_bench PRIVATE leveret_queue benchmark::benchmark_main)

add_executable(queue_bench queue_bench.cc)
target_link_libraries(queue_bench PRIVATE leveret_queue benchmark::benchmark_main)

add_executable(message_bench message_bench.cc)
target_link_libraries(message_bench PRIVATE leveret_amqp benchmark::benchmark_main)

add_executable(rule_bench rule_bench.cc)
target_link_libraries(rule_bench PRIVATE leveret_exchange benchmark::benchmark_main)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/route_bench.cc)
  add_executable(route_bench route_bench.cc)
  target_link_libraries(route_bench PRIVATE leveret_exchange benchmark::benchmark_main)
endif()
