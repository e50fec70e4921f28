# Precompiled headers. They pay off where a build has a batch for each library.

# Targets that include the client layer, and with it most headers of the project.
set(with_session_headers
    leveret_amqp leveret_amqp_client leveret_api leveret_clients leveret_diagnosis leveret_prometheus leveret_server
    leveret_shovels leveret_federation leveret_statistics leveret_mqtt leveret_stomp leveret_routers leveret_transfer)

# With ASan, optimizing these takes longer than the tests would gain from it. The message path stays
# optimized, so these two libraries do not share their precompiled header there.
if(LEVERET_SANITIZE MATCHES "address")
  list(REMOVE_ITEM with_session_headers leveret_amqp leveret_clients)
  set(session_headers_options -O0)
  set(unoptimized
      leveret_auth leveret_backup leveret_config leveret_control leveret_credentials leveret_ctl leveret_events
      leveret_http leveret_json leveret_network leveret_options leveret_ping leveret_process leveret_retained
      leveret_store_check leveret_ui leveret_websocket)
endif()

# Without this, ccache takes each new copy of a precompiled header for a different one.
target_compile_options(leveret_flags INTERFACE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")

# precompiled_headers(NAME HEADER...): the target precompiled_NAME, whose headers other targets can reuse.
# Write the headers as <path>, so that the generated file is the same in every checkout.
function(precompiled_headers name)
  add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL ${empty_source})
  target_link_libraries(precompiled_${name} PRIVATE leveret_flags spdlog::spdlog Boost::headers)
  target_precompile_headers(precompiled_${name} PRIVATE <server/toolchain/libraries.h> ${ARGN})
endfunction()

precompiled_headers(libraries)
precompiled_headers(session <server/core/clients/connection.h> <server/core/control/control.h>)
target_compile_options(precompiled_session PRIVATE ${session_headers_options})
precompiled_headers(unoptimized)
target_compile_options(precompiled_unoptimized PRIVATE -O0)

function(use_precompiled_headers target)
  if(NOT LEVERET_BATCHES STREQUAL "library")
    return()
  endif()
  # GCC uses a precompiled header only with the macros that it was compiled with.
  target_link_libraries(${target} PRIVATE leveret_fmt)
  if(target IN_LIST with_session_headers)
    target_precompile_headers(${target} REUSE_FROM precompiled_session)
    target_compile_options(${target} PRIVATE ${session_headers_options})
  elseif(target IN_LIST unoptimized)
    target_precompile_headers(${target} REUSE_FROM precompiled_unoptimized)
    target_compile_options(${target} PRIVATE -O0)
  else()
    target_precompile_headers(${target} REUSE_FROM precompiled_libraries)
  endif()
endfunction()
