#include "server/tools/ctl/rabbitmqadmin/request.h"

#include <array>
#include <fmt/ranges.h>
#include <vector>

#include "protocol/base/words.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {

std::string admin_path(std::string_view pattern, AdminArguments named) {
  std::vector<std::string> parts = split_words(pattern, "/");
  for (std::string& part : parts) {
    if (!part.starts_with(':')) continue;
    const std::string& value = named[part.substr(1)];
    if (value.empty() && part != ":exchange")
      throw Failure(1, fmt::format(R"(mandatory argument "{}" required)", part.substr(1)));
    part = value.empty() ? "amq.default"
                         : percent_encode(part == ":destination_type" ? value.substr(0, 1) : value);
  }
  return fmt::to_string(fmt::join(parts, "/"));
}

std::string admin_body(AdminArguments named) {
  if (named.contains("queue_type")) {
    const JsonFields others = parse_json_object(named["arguments"], "The value of arguments");
    named["arguments"] = server::json_object([&](JsonWriter& out) {
      for (const auto& [key, value] : others.all()) out.field(key, value);
      out.field("x-queue-type", named["queue_type"]);
    });
  }
  constexpr std::array kJsonArguments{"arguments", "definition", "priority", "value", "properties"};
  return server::json_object([&](JsonWriter& out) {
    for (const auto& [name, text] : named) {
      if (has_word(kJsonArguments, name)) {
        out.field(name, parse_json_value(text, "The value of " + name).find("value"));
      } else {
        out.field(name, text);
      }
    }
  });
}

std::string admin_request(const AdminOptions& options, const char* method, const std::string& path,
                          const std::string& body, bool may_be_missing) {
  const Invocation broker = options.broker();
  const server::HttpResponse response = broker.send(method, path, body);
  if (response.status == 401) throw Failure(1, "Access refused: /api/" + path);
  if (response.status == 404 && may_be_missing) return "";
  if (response.status == 404) {
    throw Failure(1, fmt::format("Not found: /api/{}\n{}", path,
                                 explain_not_found(broker, split_at(path, '?').first)));
  }
  broker.require_success(response, path);
  if (response.headers.contains("x-import-remarks"))
    print_err("{}\n", response.header("x-import-remarks"));
  return response.body;
}

}  // namespace leveret::ctl
