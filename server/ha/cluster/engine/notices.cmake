# cmake -DCARGO=... -DOUTPUT=FILE -P notices.cmake, in this folder: the licences of the crates that
# are linked into the program.
cmake_minimum_required(VERSION 3.25)
execute_process(
  COMMAND ${CARGO} tree --quiet --locked --edges normal,no-proc-macro --prefix none --no-dedupe --format "{p} {l}"
  OUTPUT_VARIABLE tree COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" crates "${tree}")
list(REMOVE_DUPLICATES crates)
list(FILTER crates EXCLUDE REGEX "^(leveret-raft|$)")
list(SORT crates)
set(home $ENV{CARGO_HOME})
if(NOT home)
  set(home $ENV{HOME}/.cargo)
endif()
file(WRITE ${OUTPUT} "The consensus engine of this program is made of Rust's standard library (MIT OR Apache-2.0)\nand these crates.\n")
foreach(crate IN LISTS crates)
  file(APPEND ${OUTPUT} "\n==== ${crate}\n")
  string(REGEX REPLACE "^([^ ]+) v([^ ]+).*" "\\1-\\2" folder ${crate})
  file(GLOB licences ${home}/registry/src/*/${folder}/LICENSE* ${home}/registry/src/*/${folder}/NOTICE*)
  foreach(licence IN LISTS licences)
    file(READ ${licence} text)
    file(APPEND ${OUTPUT} "\n${text}")
  endforeach()
endforeach()
