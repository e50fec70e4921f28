# Checks the compiler before anything is compiled, and puts ccache in front of it.

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 12) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 14))
  message(FATAL_ERROR "Leveret needs GCC 12, Clang 14 or later, but ${CMAKE_CXX_COMPILER} is version "
                      "${CMAKE_CXX_COMPILER_VERSION}. Set CXX to a newer compiler.")
endif()

find_program(CCACHE ccache)
if(CCACHE)
  # These settings let all build directories and checkouts share results.
  set(CMAKE_CXX_COMPILER_LAUNCHER
      env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
endif()
# The compiler allocates gigabytes in small pieces. Huge pages mean fewer page faults.
list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
# Clang needs about a tenth less time with jemalloc. The broker itself does not use that library.
find_library(COMPILER_ALLOCATOR libjemalloc.so.2)
if(EXISTS "${COMPILER_ALLOCATOR}" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT CMAKE_CROSSCOMPILING)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${COMPILER_ALLOCATOR} MALLOC_CONF=thp:always,dirty_decay_ms:-1)
endif()
