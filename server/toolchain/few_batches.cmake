# LEVERET_BATCHES=few, the shortest way to a first binary: all libraries become two translation
# units in the archive leveret_all, and the libraries themselves are empty. The compiler then
# instantiates each template twice instead of forty times. The batch with the message path gets -O2,
# and the other one -Og.

# Sources that a message passes through: these folders and files, less the exceptions.
set(message_path
    protocol/ exchange/ queue/ config/rule/ config/model/access.cc config/model/pattern.cc
    server/frontends/amqp/ server/core/clients/ server/links/amqp_client/ server/ha/cluster/ server/core/counters/
    server/core/durability/ server/runtime/loop/ server/runtime/net/ server/ha/network/ server/core/queues/
    server/core/gather/ server/core/rate_limits/ server/ha/replication/ server/links/transfer/transfer.cc
    server/links/transfer/outbox.cc server/links/transfer/link_source.cc server/links/federation/received_from.cc
    server/frontends/stomp/session.cc server/frontends/stomp/sender.cc server/frontends/stomp/deliveries.cc
    server/frontends/mqtt/delivery.cc server/frontends/mqtt/inbound.cc server/frontends/mqtt/message_mapping.cc
    server/frontends/mqtt/mqtt_connection.cc server/frontends/mqtt/outbound.cc server/frontends/mqtt/publish_writer.cc
    server/runtime/websocket/frames.cc server/runtime/websocket/message_writer.cc)
set(message_path_exceptions
    protocol/base/
    protocol/connection_handshake.cc protocol/erlang_text.cc exchange/binding_index.cc
    exchange/content/index_paths.cc exchange/content/rule_register.cc exchange/content/subscription.cc
    config/rule/warnings.cc exchange/content/rule_advice.cc
    exchange/explanation.cc exchange/route_builder.cc queue/store/file_check.cc queue/store/format_file.cc
    queue/store/repair.cc queue/store/salvage.cc queue/store/verify.cc queue/stream/check.cc
    queue/stream/survey.cc server/frontends/amqp/methods/exchange.cc server/frontends/amqp/methods/queue.cc
    server/frontends/amqp/server_properties.cc server/frontends/amqp/handshake.cc
    server/core/clients/access_ server/core/clients/authentication.cc
    server/core/clients/blocking_client.cc server/core/clients/request_connection.cc
    server/ha/cluster/catch_up.cc server/ha/cluster/founding.cc
    server/ha/cluster/status_exchange.cc server/ha/cluster/status_report.cc
    server/ha/cluster/file_repair.cc server/ha/cluster/history_check.cc server/ha/cluster/membership.cc
    server/core/durability/data_directory.cc
    server/core/durability/running_store.cc server/runtime/loop/asio_events.cc server/runtime/net/listen
    server/runtime/net/local_socket.cc server/runtime/net/tls_context.cc server/ha/network/dialer.cc
    server/core/clients/client_context.cc protocol/stomp/negotiation.cc exchange/content/rule_trial.cc
    exchange/content/rule_statistics.cc server/core/counters/flow_counts.cc
    protocol/amqp_error.cc protocol/reply_code.cc protocol/sasl.cc config/rule/parser.cc
    queue/store/file_name.cc queue/store/reserve.cc queue/store/unfinished.cc
    server/runtime/net/connect server/runtime/net/proxy_header.cc server/runtime/net/tls_files.cc
    server/runtime/net/tls_names.cc server/core/counters/series.cc server/core/rate_limits/publish_rates.cc
    server/core/queues/browser.cc server/core/queues/pending_deletion.cc server/core/clients/names.cc
    server/core/queues/tail.cc server/core/queues/queue_names.cc server/core/queues/unconfirmed_publish.cc
    server/core/queues/tracing.cc
    server/ha/cluster/peer_table.cc server/ha/network/handshakes.cc server/ha/network/tcp_state.cc
    server/ha/replication/audit.cc server/ha/replication/checkpoint_file.cc
    server/ha/replication/staging.cc server/ha/replication/standby_tracker.cc server/ha/replication/stopped_replica.cc
    server/ha/replication/database_on_disk.cc server/ha/replication/snapshot_)

function(add_to_few_batches)
  list(JOIN message_path "|" included)
  list(JOIN message_path_exceptions "|" excluded)
  foreach(path IN LISTS ARGN)
    file(RELATIVE_PATH source ${PROJECT_SOURCE_DIR} ${path})
    set(batch others)
    if(source MATCHES "^(${included})" AND NOT source MATCHES "^(${excluded})")
      set(batch messages)
    endif()
    set_property(GLOBAL APPEND_STRING PROPERTY batch_${batch} "#include \"${source}\"\n")
  endforeach()
endfunction()

# To be called when all libraries are known.
function(compile_few_batches)
  add_library(leveret_all STATIC)
  # The message path stands first, so the linker takes its copy of a function that both batches have.
  foreach(batch messages others)
    get_property(includes GLOBAL PROPERTY batch_${batch})
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/batch_${batch}.cc
         CONTENT "#include \"server/toolchain/fmt_instance.h\"\n${includes}")
    target_sources(leveret_all PRIVATE ${CMAKE_BINARY_DIR}/batch_${batch}.cc)
  endforeach()
  set(message_options "")
  set(other_options -Og)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(leveret_all PRIVATE -Wno-subobject-linkage)
    set(late_collection --param=ggc-min-heapsize=2000000)
    list(APPEND other_options ${late_collection})
    # GCC stops inlining when a unit has grown by 40 %. In a batch this large, that leaves calls to
    # trivial functions on the message path and costs a seventh more instructions per message.
    # The three passes that are turned off take time and save no instructions there.
    set(message_options ${late_collection} --param=inline-unit-growth=100
                        -fno-schedule-insns2 -fno-ipa-icf -fno-gcse)
  else()
    # Clang's -Og inlines freely. The batch compiles faster if only tiny functions are inlined.
    list(APPEND other_options -mllvm -inline-threshold=10 -mllvm -inlinehint-threshold=10)
  endif()
  set_source_files_properties(${CMAKE_BINARY_DIR}/batch_others.cc PROPERTIES COMPILE_OPTIONS "${other_options}")
  set_source_files_properties(${CMAKE_BINARY_DIR}/batch_messages.cc PROPERTIES COMPILE_OPTIONS "${message_options}")
  # Strict builds check format strings while compiling. Once is enough.
  target_compile_definitions(leveret_all PRIVATE $<$<NOT:$<BOOL:${LEVERET_STRICT}>>:FMT_CONSTEVAL=>)
  target_link_libraries(leveret_all PUBLIC leveret_flags leveret_fmt leveret_boost_json leveret_commit
                        leveret_engine leveret_page_files leveret_simdjson Boost::headers OpenSSL::SSL PkgConfig::PCRE2
                        SQLite::SQLite3 Threads::Threads ZLIB::ZLIB yaml-cpp ${CMAKE_DL_LIBS})
  target_include_directories(leveret_all SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
  foreach(target leveret_boost_json leveret_fmt)
    target_compile_options(${target} PRIVATE -O1)
  endforeach()
endfunction()
