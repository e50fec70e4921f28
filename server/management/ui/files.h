#pragma once

#include <span>
#include <string_view>

namespace leveret::server {

// A file of web/ or of the chart library, which the build has embedded in the program.
struct UiFile {
  std::string_view name;
  std::string_view version;  // a hash of the content, used as the ETag
  std::string_view bytes;
};

// Returns all embedded files. embed.cmake generates the definition of this function.
std::span<const UiFile> ui_files();

// Returns null if no file has this name.
inline const UiFile* find_ui_file(std::string_view name) {
  for (const UiFile& file : ui_files()) {
    if (file.name == name) return &file;
  }
  return nullptr;
}

}  // namespace leveret::server
