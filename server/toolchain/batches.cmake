# Sources are compiled in batches, because most of the time goes into headers and templates that they share.
# LEVERET_BATCHES chooses the size:
#
#   few      The whole broker in three batches. This takes the least CPU time.
#   many     The whole broker in about ten batches, for machines with more cores.
#   library  Up to 24 sources of one library, with precompiled headers. This takes the least memory.
#   small    Up to 8 sources of one library, with more precompiled headers. An edit compiles quickly.
#   none     Each source by itself, so that a missing include shows.
#
# ccache shares the results of few, many and none between checkouts. A precompiled header contains absolute paths.

# A source of the broker joins the first batch whose pattern matches the start of its path. The compiler inlines only
# within a batch, so the cuts avoid the message path. The batch that takes longest comes last, and starts first.
set(beside_message_path "server/(ha|links|core/(auth|gather|retained)|runtime/json)/")
set(few_hot_batches "side=${beside_message_path}" "main=.")
set(few_cold_batches "all=.")
set(many_hot_batches "ha=server/ha/" "side=${beside_message_path}" "routing=exchange/|config/"
                     "protocols=(protocol|server/frontends)/(amqp10|mqtt|stomp)/" "queue=queue/" "main=.")
set(many_cold_batches "config=config/" "tools=server/tools/" "management=server/management/" "core=.")

if(LEVERET_BATCHES MATCHES "^(few|many)$")
  set(batches_span_libraries ON)
elseif(LEVERET_BATCHES MATCHES "^(library|small)$")
  set(headers_are_precompiled ON)
elseif(NOT LEVERET_BATCHES STREQUAL "none")
  message(FATAL_ERROR "LEVERET_BATCHES is '${LEVERET_BATCHES}'. Set it to few, many, library, small or none.")
endif()

# In a batch GCC takes the sources for headers.
target_compile_options(leveret_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)

# add_batch(TARGET NAME SOURCE...): compiles these sources as one. CMake's UNITY_BUILD would include them by absolute
# path, and ccache would miss in every other checkout.
function(add_batch target name)
  set(includes "")
  foreach(source IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    string(APPEND includes "#include \"${source}\"\n")
  endforeach()
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "${includes}")
  target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
endfunction()

# compile_in_batches(TARGET SOURCE...): adds the sources in batches of equal length.
function(compile_in_batches target)
  if(LEVERET_BATCHES STREQUAL "none")
    target_sources(${target} PRIVATE ${ARGN})
    return()
  endif()
  set(few_limit 48)
  set(many_limit 24)
  set(library_limit 24)
  set(small_limit 8)
  math(EXPR last "${ARGC} - 2")
  math(EXPR length "${last} / (${last} / ${${LEVERET_BATCHES}_limit} + 1) + 1")
  foreach(first RANGE 0 ${last} ${length})
    list(SUBLIST ARGN ${first} ${length} sources)
    add_batch(${target} ${target}_${first} ${sources})
  endforeach()
endfunction()

# compile_broker_batches(TARGET hot|cold SOURCE...): adds the sources in the batches of the tables above. Their paths
# start at the top of the checkout.
function(compile_broker_batches target kind)
  set(left ${ARGN})
  foreach(batch IN LISTS ${LEVERET_BATCHES}_${kind}_batches)
    string(REGEX MATCH "^([a-z]+)=(.*)" batch "${batch}")
    set(name ${CMAKE_MATCH_1})
    set(pattern "^(${CMAKE_MATCH_2})")
    set(${name}_sources ${left})
    list(FILTER ${name}_sources INCLUDE REGEX "${pattern}")
    list(FILTER left EXCLUDE REGEX "${pattern}")
    list(PREPEND names ${name})
  endforeach()
  foreach(name IN LISTS names)
    add_batch(${target} ${kind}_${name} server/toolchain/fmt_instance.h ${${name}_sources})
  endforeach()
endfunction()
