# How the libraries are compiled. A library is COLD if no message passes through it. Such a library is
# optimized less, which shortens the build. All others are hot, and get the options of the build type.
if(LEVERET_SANITIZE MATCHES "address" OR (CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT LEVERET_SANITIZE))
  set(cold_options -O0)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(cold_options -Og)
else()
  # Clang's -Og inlines freely. It is faster if only tiny functions are inlined.
  set(cold_options -Og "SHELL:-mllvm -inline-threshold=10" "SHELL:-mllvm -inlinehint-threshold=10")
endif()

set(empty_source ${CMAKE_BINARY_DIR}/empty.cc)
file(CONFIGURE OUTPUT ${empty_source} CONTENT "")
# Without this, ccache takes each new copy of a precompiled header for a different one.
target_compile_options(leveret_flags INTERFACE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
# In a batch GCC takes the sources for headers.
target_compile_options(leveret_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)

# precompiled_headers(NAME HEADER...): the target precompiled_NAME, whose headers other targets can reuse.
# Write the headers as <path>, so that the generated file is the same in every checkout.
function(precompiled_headers name)
  add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL ${empty_source})
  target_link_libraries(precompiled_${name} PRIVATE leveret_flags spdlog::spdlog Boost::headers)
  target_precompile_headers(precompiled_${name} PRIVATE <server/toolchain/libraries.h> ${ARGN})
  target_compile_options(precompiled_${name} PRIVATE ${${name}_options})
endfunction()

precompiled_headers(hot)
precompiled_headers(cold)

# compile_as(TARGET hot|cold): sets the optimization, and the precompiled headers that match it.
function(compile_as target kind)
  target_compile_options(${target} PRIVATE ${${kind}_options})
  if(LEVERET_BATCHES STREQUAL "library")
    # GCC uses a precompiled header only with the macros that it was compiled with.
    target_link_libraries(${target} PRIVATE leveret_fmt)
    target_precompile_headers(${target} REUSE_FROM precompiled_${kind})
  endif()
endfunction()

# compile_in_batches(TARGET SIZE): up to SIZE sources are compiled together, which parses headers once.
function(compile_in_batches target size)
  if(NOT LEVERET_BATCHES STREQUAL "none")
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE ${size})
  endif()
endfunction()

# leveret_library(NAME [COLD] [APART] FOLDER...): the static library leveret_NAME, of all sources in these folders.
# APART is for a library that the broker does not contain.
function(leveret_library name)
  cmake_parse_arguments(is "COLD;APART" "" "" ${ARGN})
  set(kind hot)
  if(is_COLD)
    set(kind cold)
  endif()
  list(TRANSFORM is_UNPARSED_ARGUMENTS APPEND /*.cc OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  list(FILTER sources EXCLUDE REGEX "/(main|boost_json|json_body|control_message|engine/[a-z]+)\\.cc$")
  if(LEVERET_BATCHES STREQUAL "few" AND NOT is_APART)
    foreach(path IN LISTS sources)
      file(RELATIVE_PATH source ${PROJECT_SOURCE_DIR} ${path})
      set_property(GLOBAL APPEND_STRING PROPERTY batch_${kind} "#include \"${source}\"\n")
    endforeach()
    add_library(leveret_${name} STATIC ${empty_source})
    target_link_libraries(leveret_${name} PUBLIC leveret_all)
    return()
  endif()
  add_library(leveret_${name} STATIC ${sources})
  target_link_libraries(leveret_${name} PUBLIC leveret_flags)
  compile_in_batches(leveret_${name} 24)
  compile_as(leveret_${name} ${kind})
endfunction()

# For LEVERET_BATCHES=few, once all libraries are known. The hot and the cold libraries become one translation
# unit each, so the compiler instantiates a template twice instead of forty times.
function(compile_few_batches)
  foreach(kind hot cold)
    get_property(includes GLOBAL PROPERTY batch_${kind})
    file(CONFIGURE OUTPUT batch_${kind}.cc CONTENT "#include \"server/toolchain/fmt_instance.h\"\n${includes}")
    add_library(batch_${kind} OBJECT ${CMAKE_BINARY_DIR}/batch_${kind}.cc)
    compile_as(batch_${kind} ${kind})
    # GCC stops inlining when a unit has grown by 40 %. In a batch this large, that would cost a seventh
    # more instructions per message.
    target_compile_options(batch_${kind} PRIVATE
                           $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=100 --param=ggc-min-heapsize=2000000>)
    # Strict builds check format strings while compiling. Once is enough.
    target_compile_definitions(batch_${kind} PRIVATE $<$<NOT:$<BOOL:${LEVERET_STRICT}>>:FMT_CONSTEVAL=>)
    target_include_directories(batch_${kind} SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
    target_link_libraries(batch_${kind} PUBLIC leveret_fmt Boost::headers OpenSSL::SSL PkgConfig::PCRE2 SQLite::SQLite3
                                               Threads::Threads ZLIB::ZLIB yaml-cpp ${CMAKE_DL_LIBS})
  endforeach()
  # The hot batch stands first, so the linker takes its copy of an inline function that both batches have.
  add_library(leveret_all STATIC)
  target_link_libraries(leveret_all PUBLIC batch_hot batch_cold leveret_boost_json leveret_commit leveret_engine
                                           leveret_page_files leveret_simdjson)
  foreach(target leveret_boost_json leveret_fmt)
    target_compile_options(${target} PRIVATE -O1)
  endforeach()
endfunction()
