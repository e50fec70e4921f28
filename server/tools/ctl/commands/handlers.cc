#include "server/tools/ctl/commands/handlers.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <span>

#include "protocol/base/words.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

Columns requested_columns(const Invocation& call, const Command& command) {
  if (call.has("verbose") && command.has_option("verbose")) return command.all_columns();
  if (call.words.size() == 1) return split_words(command.default_columns, " ");
  const Columns known = command.all_columns();
  const std::vector<std::string> headers = column_headers(known);
  const std::string arguments = fmt::to_string(fmt::join(std::span(call.words).subspan(1), ","));
  Columns columns;
  for (const std::string& header : split_words(arguments, ", ")) {
    const auto found = std::find(headers.begin(), headers.end(), header);
    if (found == headers.end()) {
      throw Failure(
          EX_USAGE,
          fmt::format("Info key(s) {} are not supported.{}\nThe columns of {} are: {}.", header,
                      did_you_mean(header, headers), command.name(), fmt::join(headers, ", ")));
    }
    columns.push_back(known[static_cast<std::size_t>(found - headers.begin())]);
  }
  return columns;
}

std::string with_fields(std::string path, const Columns& columns) {
  if (!path.ends_with("columns=")) return path;
  for (const std::string& column : columns) path += column.substr(column.find('=') + 1) + ',';
  path.pop_back();
  return path;
}

}  // namespace

void put_json(const Invocation& call, std::string_view path, const BodyWriter& write) {
  call.ask("PUT", path, server::json_object(write));
}

JsonFields post_json(const Invocation& call, std::string_view path, const BodyWriter& write) {
  return JsonFields::parse(call.ask("POST", path, server::json_object(write)).body);
}

void report_success(const Invocation& call, std::string_view text) {
  print_out("{}\n", call.wants_json() ? R"({"result":"ok"})" : call.fill(text));
}

Rows own_listeners(const Invocation& call) {
  if (!call.has("url")) {
    Rows own = call.get("nodes/{n}?columns=listeners").objects("listeners");
    const auto is_amqp = [](const JsonFields& it) {
      return it.text("protocol").starts_with("amqp");
    };
    if (std::ranges::any_of(own, is_amqp)) return own;
  }
  return call.get("overview?columns=listeners").objects("listeners");
}

void require_serving(const Invocation& call) {
  if (!call.get("process").flag("serving"))
    throw Failure(EX_UNAVAILABLE, "the application is not running");
}

void wait_with_progress(const Invocation& call, const std::string& activity,
                        const std::function<bool()>& condition) {
  const ProgressLine progress(call, activity);
  call.poll_until(condition);
}

CommandHandler delete_handler(const char* path, int missing) {
  return [=](const Invocation& call) { call.ask("DELETE", path, "", missing); };
}

CommandHandler parameter_handler(const char* path, const char* example) {
  return [=](const Invocation& call) {
    const JsonFields parsed = parse_json_value(call.words.back(), "The value", example);
    put_json(call, path, [&](JsonWriter& out) { out.field("value", parsed.require("value")); });
  };
}

CommandHandler list_handler(const char* path, const char* columns) {
  return [=](const Invocation& call) {
    const int missing = std::string_view(path).starts_with("users") ? EX_NOUSER : EX_UNAVAILABLE;
    print_table(call, split_words(columns, " "), call.list(path, missing));
  };
}

CommandHandler column_list_handler(const char* path) {
  return [=](const Invocation& call) {
    const Columns columns =
        requested_columns(call, require_command(command_table(), call.words[0]));
    // rabbitmqctl prints an empty list and succeeds if the vhost does not exist.
    if (call.has("vhost") && call.send("GET", "vhost-limits/{v}").status == 404) {
      if (call.is_interactive())
        print_err("{}\n", explain_not_found(call, call.fill("vhosts/{v}", /*is_path=*/true)));
      return print_table(call, columns, {});
    }
    print_table(call, columns, call.list(with_fields(path, columns)));
  };
}

}  // namespace leveret::ctl
