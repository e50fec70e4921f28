# LEVERET_BATCHES=few, the shortest way to a first binary: all libraries become four translation
# units in the archive leveret_all, and the libraries themselves are empty. The compiler then
# instantiates each template four times instead of forty. Only the message path gets -O2.

# Sources that a message passes through: these folders and files, less the exceptions.
set(message_path
    protocol/ exchange/ queue/ config/rule/ config/access.cc config/pattern.cc
    server/amqp/ server/client/ server/cluster/ server/counts/ server/durability/ server/loop/ server/net/
    server/peers/ server/queues/ server/rates/ server/replication/ server/shovels/transfer.cc)
set(message_path_exceptions
    exchange/explanation.cc queue/store/file_check.cc queue/store/format_file.cc queue/store/repair.cc
    queue/store/salvage.cc queue/store/verify.cc queue/stream/check.cc
    server/amqp/session_login.cc server/cluster/catch_up.cc server/cluster/founding.cc
    server/cluster/node_beacons.cc server/durability/data_directory.cc server/net/listen
    server/net/local_socket.cc server/net/tls_context.cc server/peers/dialer.cc server/replication/image_)

function(add_to_few_batches)
  list(JOIN message_path "|" included)
  list(JOIN message_path_exceptions "|" excluded)
  foreach(path IN LISTS ARGN)
    file(RELATIVE_PATH source ${PROJECT_SOURCE_DIR} ${path})
    set(batch core)
    if(source MATCHES "^server/")
      set(batch server)
    endif()
    if(source MATCHES "^(${included})" AND NOT source MATCHES "^(${excluded})")
      string(APPEND batch _messages)
    endif()
    set_property(GLOBAL APPEND_STRING PROPERTY batch_${batch} "#include \"${source}\"\n")
  endforeach()
endfunction()

# To be called when all libraries are known.
function(compile_few_batches)
  add_library(leveret_all STATIC)
  # The message path stands first, so the linker takes its copy of a function that all batches have.
  foreach(batch server_messages core_messages server core)
    get_property(includes GLOBAL PROPERTY batch_${batch})
    if(batch MATCHES "^server")
      string(PREPEND includes "#include \"server/toolchain/fmt_instance.h\"\n")
    endif()
    set(file ${CMAKE_BINARY_DIR}/batch_${batch}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${includes}")
    target_sources(leveret_all PRIVATE ${file})
    if(NOT batch MATCHES "_messages$")
      set_source_files_properties(${file} PROPERTIES COMPILE_OPTIONS -O1)
    endif()
  endforeach()
  target_compile_options(leveret_all PRIVATE
                         $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=2000000 -Wno-subobject-linkage>)
  # Strict builds check format strings while compiling. Once is enough.
  target_compile_definitions(leveret_all PRIVATE $<$<NOT:$<BOOL:${LEVERET_STRICT}>>:FMT_CONSTEVAL=>)
  target_link_libraries(leveret_all PUBLIC leveret_flags leveret_fmt leveret_boost_json leveret_engine
                        leveret_page_files leveret_simdjson Boost::headers OpenSSL::SSL PkgConfig::PCRE2
                        SQLite::SQLite3 Threads::Threads ZLIB::ZLIB yaml-cpp)
  foreach(target leveret leveretctl leveret_boost_json leveret_fmt)
    target_compile_options(${target} PRIVATE -O1)
  endforeach()
endfunction()
