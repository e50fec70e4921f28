add_library(leveret_boost_json STATIC toolchain/boost_json.cc)
target_link_libraries(leveret_boost_json PUBLIC leveret_flags Boost::headers)

# module(GROUP/NAME [COLD] MODULE...): the library leveret_NAME of one folder, and the modules that it may
# use. A module names only modules that stand above it here. tests/tidy.py checks the includes.
# COLD says that no message passes through the module; see toolchain/libraries.cmake.
function(module folder)
  cmake_path(GET folder FILENAME name)
  string(REGEX MATCH ^COLD cold "${ARGN}")
  leveret_library(${name} ${cold} ${folder} ${folder}/*)
  list(REMOVE_ITEM ARGN COLD)
  list(TRANSFORM ARGN PREPEND leveret_ OUTPUT_VARIABLE used)
  target_link_libraries(leveret_${name} PUBLIC ${used} leveret_exchange leveret_queue leveret_fmt)
endfunction()

module(runtime/json)
module(runtime/process COLD json)
module(runtime/loop)
module(runtime/net loop)
module(runtime/http COLD net loop process json)
module(runtime/websocket http net)
module(runtime/options COLD)

module(core/counters)
module(core/events COLD loop process json)
module(core/auth http net loop process json)
module(core/credentials COLD auth net loop)
module(core/rate_limits loop)
module(core/alarms COLD loop process)
module(core/durability loop process counters)
module(core/gather counters json)
module(core/queues gather durability loop process counters)
module(core/retained loop process)
module(core/control COLD events queues durability loop process counters)
module(core/clients gather control events queues durability rate_limits auth net loop process counters)
module(core/routers COLD clients control queues durability auth loop process)

module(ha/replication process)
module(ha/backup COLD options replication durability process)
module(ha/cluster replication process)
module(ha/network backup replication net loop process)

module(frontends/amqp10 clients queues durability auth net loop process)
module(frontends/amqp amqp10 clients queues durability auth net loop process)
module(frontends/mqtt clients retained gather auth net loop process)
module(frontends/stomp clients auth net loop process)

module(links/amqp_client amqp clients auth net loop)
module(links/link_loops net loop)
module(links/transfer link_loops amqp_client clients control auth net loop process)
module(links/shovels transfer link_loops amqp_client clients control events queues auth net loop process)
module(links/federation transfer link_loops amqp_client clients control events queues auth net loop process)

module(management/statistics COLD mqtt retained replication clients control queues durability alarms auth loop process counters)
module(management/prometheus COLD retained replication statistics federation clients control http loop counters)
module(management/ui COLD http json)
module(management/diagnosis COLD replication ui statistics routers transfer shovels federation queues durability net loop options)
module(management/api COLD mqtt retained backup replication diagnosis ui transfer shovels federation statistics routers clients control queues auth rate_limits http loop process json)

module(tools/ping COLD net)
module(tools/store_check COLD retained replication durability loop)
module(tools/ctl COLD amqp_client backup durability http net process json)
module(tools/config_check COLD ctl api ui control json)

include(management/ui/embed.cmake)
include(toolchain/commit.cmake)
if(LEVERET_CLUSTER)
  include(ha/cluster/engine/build.cmake)
else()
  add_library(leveret_engine STATIC ha/cluster/engine/absent.cc)
  target_link_libraries(leveret_engine PUBLIC leveret_replication)
endif()
compile_as(leveret_engine hot)
target_link_libraries(leveret_cluster PUBLIC leveret_engine)
target_link_libraries(leveret_replication PRIVATE OpenSSL::Crypto SQLite::SQLite3)
target_link_libraries(leveret_backup PRIVATE SQLite::SQLite3)
target_link_libraries(leveret_retained PRIVATE SQLite::SQLite3)
target_link_libraries(leveret_json PRIVATE leveret_boost_json)
target_link_libraries(leveret_http PRIVATE ZLIB::ZLIB ${CMAKE_DL_LIBS})
target_include_directories(leveret_http SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
target_link_libraries(leveret_net PUBLIC OpenSSL::SSL)
target_link_libraries(leveret_gather PRIVATE OpenSSL::Crypto)
target_link_libraries(leveret_store_check PRIVATE leveret_boost_json)
target_link_libraries(leveret_routers PRIVATE leveret_boost_json)
target_link_libraries(leveret_amqp PRIVATE OpenSSL::Crypto)

# The wiring, which may use every module. roles starts and stops the broker of a replicating node.
leveret_library(server COLD . reload roles)
target_link_libraries(leveret_server PUBLIC leveret_api leveret_prometheus leveret_routers leveret_store_check
                                            leveret_cluster leveret_network leveret_credentials leveret_options
                                            leveret_ping leveret_ctl leveret_commit leveret_mqtt leveret_stomp
                                            leveret_websocket leveret_config_check)

add_executable(leveret main.cc)
target_link_libraries(leveret PRIVATE leveret_server)
if(LEVERET_SANITIZE MATCHES "thread")
  target_sources(leveret PRIVATE ${PROJECT_SOURCE_DIR}/tests/thread_sanitizer.cc)
endif()

add_executable(leveretctl tools/ctl/main.cc)
target_link_libraries(leveretctl PRIVATE leveret_ctl)

leveret_library(bench_parts APART tools/bench)
target_link_libraries(leveret_bench_parts PUBLIC leveret_protocol Threads::Threads)

add_executable(leveret-bench tools/leveret_bench.cc)
target_link_libraries(leveret-bench PRIVATE leveret_bench_parts)
