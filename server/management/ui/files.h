#pragma once

#include <span>
#include <string_view>

namespace leveret::server {

// One of web/, or of the chart library, as the build has put it into the program.
struct PageFile {
  std::string_view name;
  std::string_view version;  // a hash
  std::string_view bytes;
};

// embed.cmake writes its definition.
std::span<const PageFile> page_files();

// Null: there is none.
inline const PageFile* find_page_file(std::string_view name) {
  for (const PageFile& file : page_files()) {
    if (file.name == name) return &file;
  }
  return nullptr;
}

}  // namespace leveret::server
