#pragma once

#include <stdexcept>
#include <string>

// How leveretctl reaches a broker of this host without a password. The broker listens on an
// abstract Unix socket, and writes its name and a key to `control.lock` in the data directory:
// whoever may read the data may manage the broker. Unlike a socket in that directory, this has no
// limit on the length of the path and does not trouble programs that copy the data.

namespace leveret::server {

struct LocalSocket {
  int descriptor = -1;  // does not block; the caller closes it
  std::string key;
};

// Both throw std::runtime_error.
LocalSocket listen_locally(const std::string& data_dir);
LocalSocket connect_locally(const std::string& data_dir);

void remove_control_file(const std::string& data_dir);

// It is there, or the directory is closed to this user.
bool may_have_control_file(const std::string& data_dir);

}  // namespace leveret::server
