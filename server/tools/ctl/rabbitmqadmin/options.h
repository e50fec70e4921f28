#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/command_line.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {

// How many command line arguments the v1 option in `argument` takes up: 2 if its value follows, and
// otherwise 1. It is 0 if v1 has no such option. With `may_abbreviate`, any unique prefix of a long
// option counts.
std::size_t v1_option_length(const std::string& argument, bool may_abbreviate);

// Takes the value of the current option. Throws Failure if it is missing.
std::string take_admin_value(CommandLine& line);

// A command line of rabbitmqadmin v1. Options come from the arguments, else from the environment,
// else from the configuration file. Throws Failure.
class AdminOptions {
 public:
  explicit AdminOptions(const std::vector<std::string>& arguments);

  bool has(const char* name) const { return given_.contains(name); }
  std::string get(const char* name, std::string_view otherwise = "") const {
    return value_or(given_, name, otherwise);
  }
  // The connection to the broker that the options name.
  Invocation broker() const;

  std::vector<std::string> words;

 private:
  void read_environment();
  void read_file_section();

  Query given_;  // if an option occurs twice, the first counts
};

}  // namespace leveret::ctl
