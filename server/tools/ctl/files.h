#pragma once

#include <string>
#include <string_view>

namespace leveret::ctl {

// The first directory that has a broker's control file. It tries data_dir of the configuration
// file, and then the usual places. Without a match, it returns the default data directory.
std::string find_data_directory();

// "-" is standard input. Both throw Failure.
std::string read_file(const std::string& path);
// Only the owner can read a new file, because exports contain password hashes.
void write_private_file(const std::string& path, std::string_view text);

}  // namespace leveret::ctl
