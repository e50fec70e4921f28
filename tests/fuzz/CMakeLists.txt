# One libFuzzer program with the harnesses of all files fuzz_NAME.cc. LEVERET_FUZZER=NAME chooses one.
# Its seeds are in corpus/NAME.
if(LEVERET_FUZZ)
  file(GLOB sources CONFIGURE_DEPENDS fuzz_*.cc)
  foreach(source IN LISTS sources)
    string(REGEX REPLACE ".*/fuzz_(.*)\\.cc$" "\\1" name ${source})
    set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=leveret_fuzz_${name})
  endforeach()
  add_executable(fuzz choose.cc ${sources} ../unit/store/fake_disk.cc ../unit/store/fake_inode.cc)
  compile_as(fuzz cold)
  target_link_libraries(fuzz PRIVATE leveret_server leveret_boost_json ${CMAKE_DL_LIBS})
  target_link_options(fuzz PRIVATE -fsanitize=fuzzer -rdynamic)
endif()
