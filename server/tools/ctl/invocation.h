#pragma once

#include <array>
#include <chrono>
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

// Ends the program with one of rabbitmqctl's exit codes.
struct Failure : std::runtime_error {
  Failure(int exit_code, const std::string& text) : std::runtime_error(text), code(exit_code) {}

  int code;
};

// One command line, and the way to its broker. All of it throws Failure.
class Invocation {
 public:
  static constexpr std::array kFlags{
      "quiet",     "silent",  "help",          "no-table-headers", "offline", "online",  "if-empty",
      "if-unused", "dry-run", "insecure",      "longnames",        "global",  "version", "minimal",
      "enabled",   "yes",     "from-this-node"};
  static constexpr std::array kValued{
      "vhost",    "node",          "timeout",     "formatter", "apply-to",
      "priority", "pid",           "url",         "ca",        "cert",
      "key",      "data-dir",      "description", "tags",      "default-queue-type",
      "count",    "filter",        "headers",     "body",      "unit",
      "within",   "erlang-cookie", "user"};

  // Options may stand anywhere before "--".
  explicit Invocation(const std::vector<std::string>& arguments);

  bool has(const char* name) const { return options_.contains(name); }
  std::string option(const char* name, std::string_view otherwise = "") const {
    return value_or(options_, name, otherwise);
  }
  std::chrono::seconds timeout() const;
  bool wants_json() const { return option("formatter") == "json"; }
  bool is_verbose() const {
    return !has("quiet") && !has("silent") && option("formatter", "table").ends_with("table");
  }
  // Replaces {1}, {2}... by the words, {*} by all from the second on, and {v}, {n}, {p} and {t} by
  // vhost, node, priority and timeout. In a path they are percent-encoded.
  std::string fill(std::string_view pattern, bool is_path = false) const;
  // Prints a line that --quiet and the formats for programs leave out.
  void announce(std::string_view pattern) const;

  // `path`: a pattern for fill(), below /api.
  server::HttpResponse send(const char* method, std::string_view path,
                            const std::string& body = "") const;
  // As send(), and any error is a Failure; 404 one with the code `missing`.
  server::HttpResponse ask(const char* method, std::string_view path, const std::string& body = "",
                           int missing = EX_UNAVAILABLE) const;
  JsonFields get(std::string_view path, int missing = EX_UNAVAILABLE) const {
    return JsonFields::parse(ask("GET", path, "", missing).body);
  }
  Rows list(std::string_view path, int missing = EX_UNAVAILABLE) const {
    return JsonFields::parse("{\"rows\":" + ask("GET", path, "", missing).body + "}")
        .objects("rows");
  }

  // For as long as --timeout says.
  void poll_until(const std::function<bool()>& condition) const;

  std::vector<std::string> words;  // the command, and its arguments
  // The program was called as rabbitmqctl, whose output Ansible and Puppet parse. A few commands
  // then print another format than they do for leveretctl.
  bool as_rabbitmqctl = false;

 private:
  std::string placeholder(char letter) const;
  std::string data_directory() const;

  Query options_;
};

}  // namespace leveret::ctl
