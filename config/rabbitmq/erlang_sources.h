#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/rabbitmq/erlang_config.h"

// The files and variables in which RabbitMQ looks for Erlang settings. `main_file` is its
// rabbitmq.conf, which need not exist. A file that cannot be read throws ConfigError.
namespace leveret::config {

struct ErlangSource {
  std::string name;  // of the file or variable
  bool is_file = false;
  std::vector<ErlangSetting> settings;
  std::optional<std::string> text = {};  // of a file that exists
  bool is_named = false;                 // a variable names the file
};

// The file in the old format, such as rabbitmq.config, that can replace `main_file`.
ErlangSource read_old_format_file(const std::string& main_file);
// A later source wins over an earlier one.
std::vector<ErlangSource> read_erlang_sources(const std::string& main_file);

struct ErlangDefinitions {
  std::string source, path;
};
// The load_definitions that applies. Empty: there is none, or RabbitMQ would not read `main_file`.
std::optional<ErlangDefinitions> find_erlang_definitions(const std::string& main_file);

}  // namespace leveret::config
