add_library(leveret_json STATIC boost_json.cc)
target_link_libraries(leveret_json PUBLIC leveret_flags Boost::headers)

# room(NAME ROOM...): the library of one folder, and the rooms that it may use. tests/tidy.py holds
# the includes to these lines, and a room names only those that stand above it here.
function(room name)
  leveret_library(${name} ${name} ${name}/*)
  list(TRANSFORM ARGN PREPEND leveret_ OUTPUT_VARIABLE used)
  target_link_libraries(leveret_${name} PUBLIC ${used} leveret_exchange leveret_queue spdlog::spdlog)
endfunction()

room(process)
room(loop)
room(auth)
room(net loop)
room(rates loop)
room(alarms loop process)
room(durability loop process)
room(check durability loop)
room(queues durability loop process)
room(vhosts queues durability loop)
room(routers vhosts queues durability auth loop)
room(amqp vhosts queues durability net rates auth loop process)
target_compile_definitions(leveret_loop PUBLIC $<$<CONFIG:Debug>:LEVERET_CHECK_LOOPS>)
target_link_libraries(leveret_check PRIVATE leveret_json)
target_link_libraries(leveret_routers PRIVATE leveret_json)
target_link_libraries(leveret_amqp PRIVATE OpenSSL::Crypto)

leveret_library(server .)
target_link_libraries(leveret_server PUBLIC leveret_amqp leveret_routers leveret_check leveret_alarms)

add_executable(leveret main.cc)
target_link_libraries(leveret PRIVATE leveret_server)
if(LEVERET_SANITIZE MATCHES "thread")
  target_sources(leveret PRIVATE ${PROJECT_SOURCE_DIR}/tests/thread_sanitizer.cc)
endif()

leveret_library(bench_parts tools/bench)
target_link_libraries(leveret_bench_parts PUBLIC leveret_protocol Threads::Threads)

add_executable(leveret-bench tools/leveret_bench.cc)
target_link_libraries(leveret-bench PRIVATE leveret_bench_parts)
