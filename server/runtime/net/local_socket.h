#pragma once

#include <functional>
#include <stdexcept>
#include <string>

// The socket by which leveretctl reaches a broker on this host without a password. The broker
// listens on an abstract Unix socket, and writes its name, a key and its own user ID to
// `control.lock` in the data directory. A user who can read the data directory can therefore manage
// the broker. Unlike a socket file, this has no limit on the length of the path, and does not
// disturb programs that copy the data.

namespace leveret::server {

// Makes room on a full disk, and calls write() until that returns true or there is no more room.
using SpaceLender = std::function<void(const std::function<bool()>& write)>;

struct LocalSocket {
  int descriptor = -1;  // does not block; the caller closes it
  std::string key;
};

// Both throw std::runtime_error.
LocalSocket listen_locally(const std::string& data_dir, const SpaceLender& lend = nullptr);
LocalSocket connect_locally(const std::string& data_dir);

void remove_control_file(const std::string& data_dir);

// True if the control file exists, or if this user may not look into the directory.
bool may_have_control_file(const std::string& data_dir);

}  // namespace leveret::server
