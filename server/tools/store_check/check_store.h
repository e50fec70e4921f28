#pragma once

#include <string>

namespace leveret::server {

struct CheckStoreOptions {
  std::string directory;
  bool repair = false;
  bool json = false;
};

// `leveret --verify` and `--repair`: checks the data of a broker that does not run, and mends it.
// Prints the report to stdout and progress to stderr. Returns the exit code: 0 sound or mended, 1
// damaged, 2 could not be looked at.
int check_store(const CheckStoreOptions& options);

}  // namespace leveret::server
