# Makes a source of the files in web/, the chart library, the manual and the description of the API.
# Included, it adds the step to the build; the step runs it as a script.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  # DYGRAPHS_DIR is the folder of the npm package, for systems that have no package of their own.
  find_file(LEVERET_DYGRAPHS dygraph.min.js PATHS $ENV{DYGRAPHS_DIR}/dist /usr/share/javascript/dygraphs)
  find_file(LEVERET_DYGRAPHS_LICENCE NAMES LICENSE.txt copyright
            PATHS $ENV{DYGRAPHS_DIR} /usr/share/doc/libjs-dygraphs NO_DEFAULT_PATH)
  if(NOT LEVERET_DYGRAPHS OR NOT LEVERET_DYGRAPHS_LICENCE)
    message(FATAL_ERROR "The chart library dygraphs was not found. Install the package libjs-dygraphs, "
                        "or run 'npm install dygraphs' and set DYGRAPHS_DIR to the full path of node_modules/dygraphs.")
  endif()
  file(GLOB_RECURSE web CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/web/*)
  file(GLOB manual CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/*.md)
  file(GLOB openapi CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/../api/openapi/*.yaml)
  list(APPEND web ${manual} ${openapi})
  add_custom_command(
    OUTPUT page_files.cc
    COMMAND ${CMAKE_COMMAND} -Dlibrary=${LEVERET_DYGRAPHS} -Dlicence=${LEVERET_DYGRAPHS_LICENCE}
            -P ${CMAKE_CURRENT_LIST_FILE}
    DEPENDS ${web} ${LEVERET_DYGRAPHS} ${CMAKE_CURRENT_LIST_FILE})
  add_library(leveret_page_files STATIC page_files.cc)
  target_link_libraries(leveret_page_files PRIVATE leveret_flags)
  set_source_files_properties(page_files.cc PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings)
  target_link_libraries(leveret_ui PUBLIC leveret_page_files)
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

# The manual is plain text, so it needs no escaping, which would take seconds at its size.
function(embed_text name text)
  string(MD5 version "${text}")
  set(rows "${rows}{\"${name}\", \"${version}\", R\"manual(${text})manual\"sv},\n" PARENT_SCOPE)
endfunction()

file(GLOB manual ${CMAKE_CURRENT_LIST_DIR}/../../../docs/*.md)
foreach(path ${manual})
  get_filename_component(name ${path} NAME_WLE)
  file(READ ${path} text)
  embed_text(manual/${name}.md "${text}")
  string(REGEX MATCH "# [^\n]*" title "${text}")
  string(APPEND pages "${name} ${title}\n")
endforeach()
embed_text(manual/pages.txt "${pages}")

file(GLOB openapi ${CMAKE_CURRENT_LIST_DIR}/../api/openapi/*.yaml)
foreach(path ${openapi})
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  embed_text(openapi/${name} "${text}")
endforeach()

file(WRITE page_files.cc "#include \"server/management/ui/files.h\"
using namespace std::literals;
std::span<const leveret::server::UiFile> leveret::server::ui_files() {
static constexpr UiFile kFiles[] = {\n${rows}};
return kFiles;
}
")
