# How the libraries are compiled. A library is COLD if no message passes through it. Such a library is
# optimized less, which shortens the build. All others are hot, and get the options of the build type.

# Clang's -Og and -O1 inline freely. They are faster if only tiny functions are inlined.
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  set(little_inlining "SHELL:-mllvm -inline-threshold=10" "SHELL:-mllvm -inlinehint-threshold=10")
endif()
if(LEVERET_SANITIZE MATCHES "address")
  set(hot_options ${little_inlining})
  set(cold_options -O0)
elseif(CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT LEVERET_SANITIZE)
  set(cold_options -O0)
else()
  set(cold_options -Og ${little_inlining})
endif()

set(empty_source ${CMAKE_BINARY_DIR}/empty.cc)
file(CONFIGURE OUTPUT ${empty_source} CONTENT "")
# Without this, ccache takes each new copy of a precompiled header for a different one.
target_compile_options(leveret_flags INTERFACE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")

# precompiled_headers(KIND HEADER...): the target precompiled_KIND, whose headers other targets can reuse.
function(precompiled_headers kind)
  add_library(precompiled_${kind} OBJECT EXCLUDE_FROM_ALL ${empty_source})
  target_link_libraries(precompiled_${kind} PRIVATE leveret_flags spdlog::spdlog Boost::headers)
  target_precompile_headers(precompiled_${kind} PRIVATE <server/toolchain/libraries.h> ${ARGN})
  target_compile_options(precompiled_${kind} PRIVATE ${${kind}_options})
endfunction()

precompiled_headers(hot)
precompiled_headers(cold)
# For small batches of the modules that use the client layer. None of these headers includes message_queue.h.
precompiled_headers(core <server/core/clients/loop_connections.h> <server/core/clients/socket/socket_connection.h>
                         <server/core/control/control.h>)

# compile_as(TARGET KIND): sets the options KIND_options, and the precompiled headers that match them.
function(compile_as target kind)
  target_compile_options(${target} PRIVATE ${${kind}_options})
  if(headers_are_precompiled)
    # GCC uses a precompiled header only with the macros that it was compiled with.
    target_link_libraries(${target} PRIVATE leveret_fmt)
    target_precompile_headers(${target} REUSE_FROM precompiled_${kind})
  endif()
endfunction()

# leveret_library(NAME [COLD] [APART] [ON_CORE] FOLDER...): the static library leveret_NAME, of all sources in these
# folders. APART is for a library that the broker does not contain, and ON_CORE for one that uses the client layer.
function(leveret_library name)
  cmake_parse_arguments(is "COLD;APART;ON_CORE" "" "" ${ARGN})
  set(kind hot)
  if(is_ON_CORE AND LEVERET_BATCHES STREQUAL "small")
    set(kind core)
  elseif(is_COLD)
    set(kind cold)
  endif()
  list(TRANSFORM is_UNPARSED_ARGUMENTS APPEND /*.cc OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  list(FILTER sources EXCLUDE REGEX "/(main|boost_json|json_body|control_message|linear_regex|engine/[a-z]+)\\.cc$")
  if(batches_span_libraries AND NOT is_APART)
    foreach(path IN LISTS sources)
      file(RELATIVE_PATH source ${PROJECT_SOURCE_DIR} ${path})
      set_property(GLOBAL APPEND PROPERTY ${kind}_sources ${source})
    endforeach()
    add_library(leveret_${name} STATIC ${empty_source})
    target_link_libraries(leveret_${name} PUBLIC leveret_all)
    return()
  endif()
  add_library(leveret_${name} STATIC)
  target_link_libraries(leveret_${name} PUBLIC leveret_flags)
  compile_in_batches(leveret_${name} ${sources})
  compile_as(leveret_${name} ${kind})
endfunction()

# For batches that span libraries, once all libraries are known: leveret_all has the code of them all.
function(compile_all_libraries)
  add_library(leveret_all INTERFACE)
  # The hot batches stand first, so the linker takes their copy of an inline function that a cold batch has too.
  foreach(kind hot cold)
    get_property(sources GLOBAL PROPERTY ${kind}_sources)
    add_library(batch_${kind} OBJECT)
    compile_broker_batches(batch_${kind} ${kind} ${sources})
    compile_as(batch_${kind} ${kind})
    # GCC stops inlining when a unit has grown by 40 %. In a batch this large, that would cost a seventh
    # more instructions per message.
    target_compile_options(batch_${kind} PRIVATE
                           $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=100 --param=ggc-min-heapsize=2000000>)
    # Strict builds check format strings while compiling. Once is enough.
    target_compile_definitions(batch_${kind} PRIVATE $<$<NOT:$<BOOL:${LEVERET_STRICT}>>:FMT_CONSTEVAL=>)
    target_include_directories(batch_${kind} SYSTEM PRIVATE ${CURL_INCLUDE_DIRS} ${LDAP_INCLUDE_DIR})
    target_link_libraries(batch_${kind} PUBLIC leveret_fmt Boost::headers OpenSSL::SSL PkgConfig::PCRE2 SQLite::SQLite3
                                               Threads::Threads ZLIB::ZLIB yaml-cpp ${CMAKE_DL_LIBS})
    target_link_libraries(leveret_all INTERFACE batch_${kind} $<TARGET_OBJECTS:batch_${kind}>)
  endforeach()
  target_link_libraries(leveret_all INTERFACE leveret_boost_json leveret_commit leveret_engine leveret_page_files
                                              leveret_re2 leveret_simdjson)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_compile_options(leveret_boost_json PRIVATE -O1)
    target_compile_options(leveret_fmt PRIVATE -O1)
  endif()
endfunction()
