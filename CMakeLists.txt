cmake_minimum_required(VERSION 3.25)
project(leveret VERSION 0.5.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(LEVERET_TESTS "Build the unit tests" ON)
option(LEVERET_BENCHMARKS "Build the micro benchmarks with the tests" ON)
option(LEVERET_FUZZ "Build libFuzzer harnesses (Clang only)" OFF)
option(LEVERET_CLUSTER "Build with the consensus engine, which needs cargo and protoc" OFF)
set(LEVERET_BATCHES library CACHE STRING "Sources that are compiled together: see server/toolchain/batches.cmake")
set_property(CACHE LEVERET_BATCHES PROPERTY STRINGS few many library small none)
option(LEVERET_STRICT "Turn on compiler warnings and treat them as errors" OFF)
set(LEVERET_SANITIZE "" CACHE STRING "Sanitizers to build with, e.g. address,undefined or thread")

include(server/toolchain/compiler.cmake)

find_package(Threads REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
find_package(spdlog REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(simdjson REQUIRED)
find_package(ZLIB REQUIRED)
find_package(OpenSSL REQUIRED)
# Only the headers of these two are used. The broker loads each library when a configuration needs it.
find_package(CURL 7.85 REQUIRED)
find_path(LDAP_INCLUDE_DIR openldap.h REQUIRED DOC "The headers of OpenLDAP 2.5 or later")
find_package(SQLite3 3.37 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)

add_library(leveret_flags INTERFACE)
# Looking for warnings takes GCC a third of its parsing time, so only strict builds do it.
if(LEVERET_STRICT)
  target_compile_options(leveret_flags INTERFACE -Wall -Wextra -Wpedantic -Wnon-virtual-dtor -Werror
                         $<IF:$<CXX_COMPILER_ID:Clang>,-Wthread-safety,-Wshadow>)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  # Clang 19 reports a deprecated function inside std::stable_sort of GCC 12's library.
  target_compile_options(leveret_flags INTERFACE -Wno-deprecated-declarations)
endif()
if(LEVERET_SANITIZE)
  target_compile_options(leveret_flags INTERFACE -fsanitize=${LEVERET_SANITIZE}
                                                 -fno-omit-frame-pointer)
  target_link_options(leveret_flags INTERFACE -fsanitize=${LEVERET_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC 12 takes the sanitizers' own checks of std::optional for reads of unset values, and warns
    # of fences that the thread sanitizer does not see: Asio has some, between its own locks.
    target_compile_options(leveret_flags INTERFACE -Wno-maybe-uninitialized)
    if(LEVERET_SANITIZE MATCHES "thread")
      target_compile_options(leveret_flags INTERFACE -Wno-tsan)
    endif()
  endif()
endif()
# With the tests, the fuzzers only replay their corpora. Coverage feedback would slow down every test.
if(LEVERET_FUZZ AND NOT LEVERET_TESTS)
  target_compile_options(leveret_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
# What is compiled does not depend on where the checkout lies, so ccache serves all of them.
target_compile_options(leveret_flags INTERFACE -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
target_include_directories(leveret_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_definitions(leveret_flags INTERFACE LEVERET_VERSION="${PROJECT_VERSION}"
                                                   BOOST_ASIO_NO_DEPRECATED
                                                   BOOST_ERROR_CODE_HEADER_ONLY
                                                   $<$<CONFIG:Debug>:LEVERET_CHECK_LOOPS>)
# GCC collects its garbage from 128 MiB on, and each collection walks all headers again.
# The large batches raise the limit further.
target_compile_options(leveret_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)

add_library(leveret_fmt STATIC server/toolchain/fmt_instance.cc)
target_link_libraries(leveret_fmt PUBLIC leveret_flags spdlog::spdlog)

include(server/toolchain/batches.cmake)
include(server/toolchain/libraries.cmake)

add_subdirectory(protocol)
add_subdirectory(config)
add_subdirectory(exchange)
add_subdirectory(queue)
add_subdirectory(server)
add_subdirectory(server/packaging)
if(batches_span_libraries)
  compile_all_libraries()
endif()
if(LEVERET_TESTS OR LEVERET_FUZZ)
  enable_testing()
  add_subdirectory(tests)
endif()
