#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {

// A command line of rabbitmqadmin, with what its configuration file adds. Throws Failure.
class AdminOptions {
 public:
  explicit AdminOptions(const std::vector<std::string>& arguments);

  bool has(const char* name) const { return given_.contains(name); }
  std::string get(const char* name, std::string_view otherwise = "") const {
    return value_or(given_, name, otherwise);
  }
  // The way to the broker that they name.
  Invocation broker() const;

  std::vector<std::string> words;

 private:
  void read_file_section();

  Query given_;  // of two with one name the first counts
};

}  // namespace leveret::ctl
