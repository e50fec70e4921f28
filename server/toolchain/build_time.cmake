# What keeps the build short. CONTRIBUTING.md has the figures.

# Targets that no message passes through. A release build compiles them with -O1.
set(off_message_path
    leveret leveretctl leveret_alarms leveret_api leveret_auth leveret_check leveret_config leveret_ctl
    leveret_diagnosis leveret_http leveret_metrics leveret_page leveret_process leveret_routers
    leveret_server leveret_stats leveret_vhosts)
# Targets that include the AMQP session, and with it most headers of the project.
set(with_session_headers
    leveret leveret_amqp leveret_api leveret_client leveret_diagnosis leveret_metrics leveret_server
    leveret_shovels leveret_stats)

# GCC collects its garbage from 128 MiB on, and each collection walks all headers again.
target_compile_options(leveret_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
# Without this, ccache takes each new copy of a precompiled header for a different one.
target_compile_options(leveret_flags INTERFACE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")

function(optimise_less target)
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    target_compile_options(${target} PRIVATE -O1)
  endif()
endfunction()

add_library(leveret_fmt STATIC ${CMAKE_CURRENT_LIST_DIR}/fmt_instance.cc)
target_link_libraries(leveret_fmt PUBLIC leveret_flags spdlog::spdlog)

# precompiled_headers(NAME HEADER...): a set of headers that use_precompiled() can give to targets.
function(precompiled_headers name)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/empty.cc CONTENT "")
  add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/empty.cc)
  target_link_libraries(precompiled_${name} PRIVATE leveret_flags spdlog::spdlog Boost::headers)
  target_precompile_headers(precompiled_${name} PRIVATE ${ARGN})
endfunction()

function(use_precompiled target name)
  if(LEVERET_PRECOMPILE)
    # GCC uses a precompiled header only with the macros that it was compiled with.
    target_link_libraries(${target} PRIVATE leveret_fmt)
    target_precompile_headers(${target} REUSE_FROM precompiled_${name})
  endif()
endfunction()

# By name and not by path, so that the generated header is the same in every checkout.
set(library_headers <server/toolchain/libraries.h>)
set(session_headers ${library_headers} <server/amqp/sessions.h> <server/amqp/session.h> <server/vhosts/control.h>)
precompiled_headers(libraries ${library_headers})
precompiled_headers(session ${session_headers})

function(tune_build_time target)
  if(target IN_LIST off_message_path)
    optimise_less(${target})
  endif()
  if(target IN_LIST with_session_headers)
    use_precompiled(${target} session)
  else()
    use_precompiled(${target} libraries)
  endif()
endfunction()
