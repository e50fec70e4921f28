# The library leveret_engine with the consensus engine, which cargo builds from Cargo.lock. All build
# directories of a checkout share its result.
find_program(CARGO cargo REQUIRED)
find_program(PROTOC protoc REQUIRED)
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/Cargo.toml wanted REGEX "^rust-version")
execute_process(COMMAND ${CARGO} --version OUTPUT_VARIABLE found)
string(REGEX MATCH "[0-9.]+" wanted "${wanted}")
string(REGEX MATCH "[0-9.]+" found "${found}")
if(NOT found VERSION_GREATER_EQUAL wanted)
  message(FATAL_ERROR "Clustering needs Rust ${wanted} or later, but ${CARGO} is version ${found}.")
endif()
set(LEVERET_CARGO_DIR ${PROJECT_SOURCE_DIR}/build/cargo CACHE PATH "Where cargo builds")
if(DEFINED ENV{LEVERET_CARGO_DIR})
  set(LEVERET_CARGO_DIR $ENV{LEVERET_CARGO_DIR})
endif()
set(engine ${CMAKE_CURRENT_LIST_DIR})
set(archive ${CMAKE_CURRENT_BINARY_DIR}/libleveret_raft.a)
set(notices ${CMAKE_CURRENT_BINARY_DIR}/engine-licences.txt)
# Cargo compares paths and times. It builds a copy of the sources, so that checkouts can share LEVERET_CARGO_DIR.
set(copy ${LEVERET_CARGO_DIR}/source)
add_custom_command(
  OUTPUT ${archive} ${notices}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${copy}/src
  COMMAND ${CMAKE_COMMAND} -E copy_if_different Cargo.toml Cargo.lock ${copy}
  COMMAND ${CMAKE_COMMAND} -E copy_if_different src/lib.rs ${copy}/src
  COMMAND ${CARGO} build --quiet --release --locked --manifest-path ${copy}/Cargo.toml --target-dir ${LEVERET_CARGO_DIR}
  COMMAND ${CMAKE_COMMAND} -E copy ${LEVERET_CARGO_DIR}/release/libleveret_raft.a ${archive}
  COMMAND ${CMAKE_COMMAND} -DCARGO=${CARGO} -DOUTPUT=${notices} -P notices.cmake
  WORKING_DIRECTORY ${engine}
  DEPENDS ${engine}/Cargo.toml ${engine}/Cargo.lock ${engine}/src/lib.rs
  COMMENT "Building the consensus engine")
add_custom_target(leveret_raft DEPENDS ${archive})
install(FILES ${notices} DESTINATION share/doc/leveret)

add_library(leveret_engine STATIC ${engine}/engine.cc)
add_dependencies(leveret_engine leveret_raft)
target_link_libraries(leveret_engine PUBLIC leveret_replication ${archive} ${CMAKE_DL_LIBS})
