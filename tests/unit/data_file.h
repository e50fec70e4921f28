#pragma once

#include <filesystem>
#include <string>

namespace leveret {

// The path of a file that the build has copied next to the test program. A path that is compiled
// in would differ between checkouts, and ccache would miss.
inline std::string test_data_file(const char* name) {
  return std::filesystem::read_symlink("/proc/self/exe").replace_filename(name);
}

}  // namespace leveret
