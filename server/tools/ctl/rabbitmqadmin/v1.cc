#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdio>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>
#include <span>
#include <string_view>

#include "config/rabbitmq/compatible_version.h"
#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/rabbitmqadmin/output.h"
#include "server/tools/ctl/rabbitmqadmin/request.h"
#include "server/tools/ctl/rabbitmqadmin/syntaxes.h"

namespace leveret::ctl {
namespace {

struct AdminAction {
  std::string_view words;
  const char* method;
  // A segment ":name" is a required argument.
  std::string_view path;
  // The other arguments, some with a default. The broker reports those that are missing.
  std::string_view arguments = {};
};

constexpr std::string_view kPolicyArguments = "pattern definition priority apply-to";
constexpr auto kAdminActions = std::to_array<AdminAction>({
    {"declare queue", "PUT", "queues/:vhost/:name",
     "durable=true auto_delete arguments queue_type node"},
    {"delete queue", "DELETE", "queues/:vhost/:name"},
    {"purge queue", "DELETE", "queues/:vhost/:name/contents"},
    {"get", "POST", "queues/:vhost/:queue/get",
     "count=1 ackmode=ack_requeue_true encoding=auto payload_file"},
    {"declare exchange", "PUT", "exchanges/:vhost/:name",
     "type durable=true auto_delete internal arguments"},
    {"delete exchange", "DELETE", "exchanges/:vhost/:name"},
    {"publish", "POST", "exchanges/:vhost/:exchange/publish",
     "exchange=amq.default routing_key payload payload_encoding=string properties={}"},
    {"declare binding", "POST", "bindings/:vhost/e/:source/:destination_type/:destination",
     "destination_type=queue routing_key arguments"},
    {"delete binding", "DELETE",
     "bindings/:vhost/e/:source/:destination_type/:destination/:properties_key",
     "properties_key=~"},
    {"declare vhost", "PUT", "vhosts/:name", "tracing"},
    {"delete vhost", "DELETE", "vhosts/:name"},
    {"declare vhost_limit", "PUT", "vhost-limits/:vhost/:name", "value"},
    {"delete vhost_limit", "DELETE", "vhost-limits/:vhost/:name"},
    {"declare user", "PUT", "users/:name", "tags password password_hash hashing_algorithm"},
    {"delete user", "DELETE", "users/:name"},
    {"declare permission", "PUT", "permissions/:vhost/:user", "configure write read"},
    {"delete permission", "DELETE", "permissions/:vhost/:user"},
    {"declare policy", "PUT", "policies/:vhost/:name", kPolicyArguments},
    {"delete policy", "DELETE", "policies/:vhost/:name"},
    {"declare operator_policy", "PUT", "operator-policies/:vhost/:name", kPolicyArguments},
    {"delete operator_policy", "DELETE", "operator-policies/:vhost/:name"},
    {"declare parameter", "PUT", "parameters/:component/:vhost/:name", "value"},
    {"delete parameter", "DELETE", "parameters/:component/:vhost/:name"},
    {"close connection", "DELETE", "connections/:name"},
});

class AdminV1 {
 public:
  explicit AdminV1(const std::vector<std::string>& arguments) : options_(arguments) {}

  void run() const {
    if (options_.has("version")) return print_out("rabbitmqadmin {}\n", kRabbitmqVersion);
    if (words_.empty() || words_[0] == "help" || options_.has("help")) return help();
    constexpr std::array kFormats{"table", "tsv", "long", "kvp", "bash", "raw_json", "pretty_json"};
    if (!has_word(kFormats, options_.get("format", "table")))
      throw Failure(1, fmt::format("--format is one of {}", fmt::join(kFormats, ", ")));
    if (words_.size() >= 2 && (words_[0] == "list" || words_[0] == "show")) return list();
    if (words_.size() == 2 && (words_[0] == "export" || words_[0] == "import"))
      return transfer_definitions();
    for (const AdminAction& action : kAdminActions) {
      const std::vector<std::string> name = split_words(action.words, " ");
      if (words_.size() >= name.size() && std::equal(name.begin(), name.end(), words_.begin()))
        return act(action, arguments_of(action, name.size()));
    }
    throw Failure(1, "Action " + words_[0] + " not understood; try help");
  }

 private:
  static void help() {
    print_out(
        "Usage: rabbitmqadmin [-H HOST] [-P PORT] [-u USER] [-p PASSWORD] [-V VHOST] [-f "
        "FORMAT]\n\n"
        "  list KIND [COLUMN...]\n  show overview [COLUMN...]\n  export FILE\n  import "
        "FILE\n\nWith KEY=VALUE for these keys:\n");
    for (const AdminAction& action : kAdminActions)
      print_out("  {}: {}\n", action.words, fmt::join(keys_of(action), " "));
    print_admin_v2_help("");
  }

  static std::set<std::string> keys_of(const AdminAction& action) {
    std::set<std::string> keys;
    for (const std::string& part : split_words(action.path, "/")) {
      if (part.starts_with(':')) keys.insert(part.substr(1));
    }
    for (const std::string& one : split_words(action.arguments, " "))
      keys.emplace(split_at(one, '=').first);
    return keys;
  }

  AdminArguments arguments_of(const AdminAction& action, std::size_t first) const {
    AdminArguments named;
    for (const std::string& word : std::span(words_).subspan(first)) {
      const auto [key, value] = split_at(word, '=');
      if (key == word || !has_word(keys_of(action), key))
        throw Failure(1, fmt::format(R"(Argument "{}" not recognised)", key));
      named.emplace(key, value);
    }
    if (action.words == "publish" && !named.contains("payload")) {
      named["payload"] = encode_base64(read_file("-"));
      named["payload_encoding"] = "base64";
    }
    named.emplace("vhost", options_.get("vhost", options_.get("declare-vhost", "/")));
    for (const std::string& one : split_words(action.arguments, " ")) {
      if (one.find('=') != one.npos) named.emplace(split_at(one, '='));
    }
    if (named.contains("payload_file") && named["count"] != "1")
      throw Failure(1, "payload_file takes one message");
    return named;
  }

  void print_status(const std::string& line) const {
    if (!options_.has("quiet")) print_out("{}\n", line);
  }

  std::string vhost_part() const {
    return options_.has("vhost") ? "/" + percent_encode(options_.get("vhost")) : "";
  }

  void act(const AdminAction& action, const AdminArguments& named) const {
    const std::string answer =
        admin_request(options_, action.method, admin_path(action.path, named), admin_body(named));
    if (action.words == "publish")
      return print_status(JsonFields::parse(answer).flag("routed")
                              ? "Message published"
                              : "Message published but NOT routed");
    if (action.words != "get") return print_status(words_[1] + " " + words_[0] + "d");
    print_admin_answer(options_, answer, {});
    if (!named.contains("payload_file")) return;
    for (const JsonFields& message : parse_rows(answer)) {
      const std::string payload = message.text("payload");
      write_private_file(named.at("payload_file"), message.text("payload_encoding") == "base64"
                                                       ? decode_base64(payload).value()
                                                       : payload);
    }
  }

  void list() const {
    const Query default_columns{
        {"queues", "name messages"},
        {"vhosts", "name messages"},
        {"exchanges", "name type"},
        {"bindings", "source destination routing_key"},
        {"connections", "name user channels"},
        {"channels", "name user"},
        {"nodes", "name type mem_used"},
        {"overview", "rabbitmq_version cluster_name queue_totals.messages object_totals.queues"}};
    std::string path = percent_encode(words_[1]);
    std::replace(path.begin(), path.end(), '_', '-');
    Columns columns(words_.begin() + 2, words_.end());
    if (columns.empty() && !options_.has("depth") && !options_.get("format").ends_with("json"))
      columns = split_words(value_or(default_columns, path), " ");
    if (has_word(std::array{"queues", "exchanges", "bindings", "consumers"}, path))
      path += vhost_part();
    Query query;
    if (!columns.empty()) query.emplace("columns", fmt::to_string(fmt::join(columns, ",")));
    if (options_.has("sort")) query.emplace("sort", options_.get("sort"));
    if (options_.has("sort-reverse")) query.emplace("sort_reverse", "true");
    print_admin_answer(
        options_,
        admin_request(options_, "GET", query.empty() ? path : path + "?" + encode_query(query)),
        columns);
  }

  void transfer_definitions() const {
    const std::string host = options_.get("host", "localhost");
    if (words_[0] == "import") {
      admin_request(options_, "POST", "definitions" + vhost_part(), read_file(words_[1]));
      return print_status(fmt::format(R"(Uploaded definitions from "{}" to {}.)", words_[1], host));
    }
    write_private_file(words_[1], admin_request(options_, "GET", "definitions" + vhost_part()));
    print_status(fmt::format(R"(Exported definitions for {} to "{}")", host, words_[1]));
  }

  const AdminOptions options_;
  const std::vector<std::string>& words_ = options_.words;
};

}  // namespace

void run_admin_v1(const std::vector<std::string>& arguments) {
  AdminV1(arguments).run();
}

}  // namespace leveret::ctl
