# One libFuzzer program with the harnesses of all files fuzz_NAME.cc. LEVERET_FUZZER=NAME chooses one.
# Its seeds are in corpus/NAME.
if(LEVERET_FUZZ)
  file(GLOB sources CONFIGURE_DEPENDS fuzz_*.cc)
  add_executable(fuzz)
  compile_in_batches(fuzz choose.cc ../unit/store/fake_disk.cc ../unit/store/fake_inode.cc ${sources})
  compile_as(fuzz cold)
  target_link_libraries(fuzz PRIVATE leveret_server leveret_boost_json ${CMAKE_DL_LIBS})
  target_link_options(fuzz PRIVATE -fsanitize=fuzzer -rdynamic)
endif()
