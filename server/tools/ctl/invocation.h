#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sysexits.h>
#include <vector>

#include "server/runtime/http/client.h"
#include "server/runtime/json/fields.h"
#include "server/runtime/json/writer.h"

namespace leveret::ctl {

using server::JsonFields;
using server::JsonWriter;
using Rows = std::vector<JsonFields>;

// Parses a JSON array of objects.
Rows parse_rows(const std::string& json);

// Ends the program with one of rabbitmqctl's exit codes.
struct Failure : std::runtime_error {
  Failure(int exit_code, const std::string& text) : std::runtime_error(text), code(exit_code) {}

  int code;
};

// A parsed command line, and the connection to the broker that it names. All functions throw
// Failure. Each request uses a connection of its own, so any thread may call the const functions.
class Invocation {
 public:
  // Takes the options of command_table.h, anywhere before "--".
  explicit Invocation(const std::vector<std::string>& arguments);

  bool has(const char* name) const { return options_.contains(name); }
  std::string option(const char* name, std::string_view otherwise = "") const {
    return value_or(options_, name, otherwise);
  }
  std::chrono::seconds timeout() const;
  Invocation with_timeout_at_most(std::chrono::seconds limit) const;
  // The value of --count, which must be above 0. UINT64_MAX if the option is missing.
  std::uint64_t count_limit() const;
  bool wants_json() const { return option("formatter") == "json"; }
  bool is_verbose() const {
    return !has("quiet") && !has("silent") && option("formatter", "table").ends_with("table");
  }
  // Whether a person reads the output: it goes to a terminal in the default format, and the program
  // does not stand in for one of RabbitMQ's tools.
  bool is_interactive() const;
  // Replaces placeholders. {0} is the command, {1} its first argument, and {*} all arguments after
  // the first. {v} is the vhost, {n} the node, {p} the priority and {t} the timeout. In a path,
  // the values are percent-encoded.
  std::string fill(std::string_view pattern, bool is_path = false) const;
  // Prints an informational line, unless --quiet is given or the format is JSON or CSV.
  void announce(std::string_view pattern) const;

  // `path` is a pattern for fill(), below /api. Returns the response whatever its status.
  server::HttpResponse send(const char* method, std::string_view path,
                            const std::string& body = "") const;
  // Throws for an error status. For 404, the exit code is `missing`, and the message names the
  // object of `path` that does not exist.
  void require_success(const server::HttpResponse& response, std::string_view path,
                       int missing = EX_UNAVAILABLE) const;
  // send(), followed by require_success().
  server::HttpResponse ask(const char* method, std::string_view path, const std::string& body = "",
                           int missing = EX_UNAVAILABLE) const;
  JsonFields get(std::string_view path, int missing = EX_UNAVAILABLE) const {
    return JsonFields::parse(ask("GET", path, "", missing).body);
  }
  Rows list(std::string_view path, int missing = EX_UNAVAILABLE) const {
    return parse_rows(ask("GET", path, "", missing).body);
  }

  // Throws Failure if the condition is not met within --timeout.
  void poll_until(const std::function<bool()>& condition) const;

  std::vector<std::string> words;  // the command, and its arguments
  // The program was called as rabbitmqctl, whose output Ansible and Puppet parse. A few commands
  // then print another format than they do for leveretctl.
  bool as_rabbitmqctl = false;
  // The program was called under the name of one of RabbitMQ's tools.
  bool as_rabbitmq_tool = false;

 private:
  void parse_arguments(const std::vector<std::string>& arguments);
  server::HttpResponse send_to_url(const server::HttpRequest& request) const;
  std::string placeholder(char letter) const;
  std::string data_directory() const;

  Query options_;
};

}  // namespace leveret::ctl
