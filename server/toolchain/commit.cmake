# The library leveret_commit, which defines build_commit(). Included, this file adds a step to every
# build; the step runs it as a script. The generated source changes only when the commit does.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  set(LEVERET_COMMIT "" CACHE STRING "The commit that --version shows, for sources without .git")
  add_custom_target(leveret_find_commit
    COMMAND ${CMAKE_COMMAND} -Droot=${PROJECT_SOURCE_DIR} -Dcommit=${LEVERET_COMMIT} -P ${CMAKE_CURRENT_LIST_FILE}
    BYPRODUCTS commit.cc
    COMMENT "Looking up the commit")
  add_library(leveret_commit STATIC ${CMAKE_CURRENT_BINARY_DIR}/commit.cc)
  target_link_libraries(leveret_commit PRIVATE leveret_flags)
  return()
endif()

cmake_minimum_required(VERSION 3.25)
# `git archive` replaces this text with the commit; see .gitattributes.
set(archived "$Format:%h$")
if(commit STREQUAL "" AND NOT EXISTS ${root}/.git AND archived MATCHES "^[0-9a-f]+$")
  set(commit ${archived})
elseif(commit STREQUAL "" AND EXISTS ${root}/.git)
  execute_process(COMMAND git -C ${root} describe --always --exclude=* --dirty=-modified
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  # A checkout can be copied to a machine without git.
  if(commit STREQUAL "" AND EXISTS ${root}/.git/HEAD)
    file(STRINGS ${root}/.git/HEAD head)
    if(head MATCHES "^ref: (.*)")
      set(branch ${root}/.git/${CMAKE_MATCH_1})
      if(EXISTS ${branch})
        file(STRINGS ${branch} head)
      endif()
    endif()
    if(head MATCHES "^[0-9a-f]+$")
      string(SUBSTRING ${head} 0 7 commit)
    endif()
  endif()
endif()
file(CONFIGURE OUTPUT commit.cc @ONLY CONTENT "#include \"server/toolchain/commit.h\"
const char* leveret::server::build_commit() { return \"@commit@\"; }
")
