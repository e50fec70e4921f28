# Makes a source of the files in web/ and of the chart library.
# Included, it adds the step to the build; the step runs it as a script.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  find_file(LEVERET_DYGRAPHS dygraph.min.js PATHS /usr/share/javascript/dygraphs REQUIRED)
  file(GLOB_RECURSE web CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/web/*)
  find_file(LEVERET_DYGRAPHS_LICENCE copyright PATHS /usr/share/doc/libjs-dygraphs REQUIRED)
  add_custom_command(
    OUTPUT page_files.cc
    COMMAND ${CMAKE_COMMAND} -Dlibrary=${LEVERET_DYGRAPHS} -Dlicence=${LEVERET_DYGRAPHS_LICENCE}
            -P ${CMAKE_CURRENT_LIST_FILE}
    DEPENDS ${web} ${LEVERET_DYGRAPHS} ${CMAKE_CURRENT_LIST_FILE})
  target_sources(leveret_page PRIVATE page_files.cc)
  set_source_files_properties(page_files.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
                                                       COMPILE_OPTIONS -Wno-overlength-strings)
  return()
endif()

function(embed name path)
  file(MD5 ${path} version)
  file(READ ${path} hex HEX)
  string(REGEX REPLACE ".." "\\\\x\\0" escaped "${hex}")
  set(rows "${rows}{\"${name}\", \"${version}\", \"${escaped}\"sv},\n" PARENT_SCOPE)
endfunction()

file(GLOB_RECURSE names RELATIVE ${CMAKE_CURRENT_LIST_DIR}/web ${CMAKE_CURRENT_LIST_DIR}/web/*)
foreach(name ${names})
  embed(${name} ${CMAKE_CURRENT_LIST_DIR}/web/${name})
endforeach()
embed(dygraph.js ${library})
embed(dygraph-licence.txt ${licence})
file(WRITE page_files.cc "#include \"server/page/files.h\"
using namespace std::literals;
std::span<const leveret::server::PageFile> leveret::server::page_files() {
static constexpr PageFile kFiles[] = {\n${rows}};
return kFiles;
}
")
