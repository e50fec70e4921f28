#pragma once

#include <string>
#include <string_view>

namespace leveret::ctl {

// Of the usual places, and the one that the configuration file names, the first where a broker has
// left the way to its local socket; else the default.
std::string find_data_directory();

// "-" is standard input. Both throw Failure.
std::string read_file(const std::string& path);
// A new file is for its owner alone: exports have hashes of passwords.
void write_private_file(const std::string& path, std::string_view text);

}  // namespace leveret::ctl
