#include "server/tools/ctl/errors.h"

#include <algorithm>
#include <array>

#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "server/runtime/json/parser.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

// The beginnings of API paths. A segment with a colon is the name of an object of that kind. The
// first pattern that matches counts.
constexpr auto kObjectPaths =
    std::to_array<std::string_view>({"queues/:vhost/:queue",
                                     "exchanges/:vhost/:exchange",
                                     "policies/:vhost/:policy",
                                     "operator-policies/:vhost/:operator policy",
                                     "shovels/vhost/:vhost/:shovel",
                                     "parameters/*/:vhost/:parameter",
                                     "global-parameters/:global parameter",
                                     "permissions/:vhost/:user",
                                     "topic-permissions/:vhost/:user",
                                     "users/:user",
                                     "user-limits/:user",
                                     "connections/username/:user",
                                     "connections/:connection",
                                     "feature-flags/:feature flag",
                                     "vhosts/:vhost",
                                     "vhost-limits/:vhost",
                                     "bindings/:vhost",
                                     "consumers/:vhost",
                                     "retained/:vhost",
                                     "discarded/:vhost",
                                     "find/:vhost",
                                     "attention/:vhost"});

bool matches_pattern(const std::vector<std::string>& segments,
                     const std::vector<std::string>& pattern) {
  for (std::size_t i = 0; i < std::min(segments.size(), pattern.size()); ++i) {
    if (pattern[i] != segments[i] && pattern[i] != "*" && !pattern[i].starts_with(':'))
      return false;
  }
  return true;
}

std::string list_path_of(const std::string& kind, const std::string& parent) {
  if (kind == "vhost" || kind == "user") return kind + "s";
  return kind == "shovel" ? "shovels" + parent.substr(parent.rfind('/')) : parent;
}

std::string describe_missing(const ObjectReference& object) {
  const std::string place =
      object.vhost.empty() ? "" : fmt::format(" in vhost '{}'", printable(object.vhost));
  return fmt::format("No {} '{}'{}.", object.kind, printable(object.name), place);
}

// Names another vhost that has this queue or exchange. Empty if the user can see none.
std::string other_vhost_hint(const Invocation& call, const ObjectReference& object) {
  if (object.kind != "queue" && object.kind != "exchange") return "";
  try {
    const auto response =
        call.send("GET", "search?kind=" + object.kind + "&q=" + percent_encode(object.name));
    for (const JsonFields& item : JsonFields::parse(response.body).objects("items")) {
      if (item.text_or("name") == object.name)
        return fmt::format(" It exists in vhost '{}'; select that with --vhost.",
                           printable(item.text("vhost")));
    }
  } catch (const std::exception&) {
    // A failed search must not hide the original error.
  }
  return "";
}

// The line with the error, and a caret below the error.
std::string json_excerpt(std::string_view text, std::size_t offset) {
  constexpr std::size_t kContextBytes = 35;
  std::string_view before = text.substr(0, offset);
  before.remove_prefix(before.rfind('\n') + 1);
  before.remove_prefix(before.size() - std::min(before.size(), kContextBytes));
  const std::string_view after = split_at(text.substr(offset, kContextBytes), '\n').first;
  const std::string start = printable(before);
  return fmt::format("\n  {}{}\n  {}^", start, printable(after),
                     std::string(display_width(start), ' '));
}

// `prefix` and `suffix` surround the user's text for the parser, and do not count as positions.
JsonFields parse_enclosed(const std::string& prefix, std::string_view text, std::string_view suffix,
                          std::string_view source, std::string_view example) {
  std::string message;
  try {
    return JsonFields::parse(fmt::format("{}{}{}", prefix, text, suffix));
  } catch (const server::JsonSyntaxError& error) {
    const std::size_t offset =
        std::clamp(error.offset, prefix.size(), prefix.size() + text.size()) - prefix.size();
    message = fmt::format("{} is not valid JSON: {} at {}.", source,
                          offset == text.size() ? "unexpected end" : "syntax error",
                          describe_position(text, offset));
    // The text may contain a password, which must not end up in a log file.
    if (is_terminal(stderr)) message += json_excerpt(text, offset);
  } catch (const std::invalid_argument& error) {
    message = std::string_view(error.what()) == "not_json"
                  ? fmt::format("{} must be a JSON object.", source)
                  : fmt::format("{}: {}", source, error.what());
  }
  if (!example.empty()) message += fmt::format("\nExample: {}", example);
  throw Failure(EX_DATAERR, message);
}

}  // namespace

std::string did_you_mean(std::string_view name, const std::vector<std::string>& known) {
  const std::vector<std::string_view> candidates(known.begin(), known.end());
  const std::string_view nearest = nearest_name(name, candidates);
  return nearest.empty() ? "" : fmt::format(" Did you mean '{}'?", printable(nearest));
}

std::vector<ObjectReference> objects_in_path(std::string_view path) {
  const std::vector<std::string> segments = split_words(path, "/");
  std::vector<ObjectReference> objects;
  for (const std::string_view text : kObjectPaths) {
    const std::vector<std::string> pattern = split_words(text, "/");
    if (!matches_pattern(segments, pattern)) continue;
    std::string parent;
    std::string vhost;
    for (std::size_t i = 0; i < std::min(segments.size(), pattern.size()); ++i) {
      if (pattern[i].starts_with(':')) {
        const std::string kind = pattern[i].substr(1);
        const std::string name = percent_decode(segments[i]).value_or(segments[i]);
        objects.push_back({kind, name, kind == "user" ? "" : vhost, list_path_of(kind, parent)});
        if (kind == "vhost") vhost = name;
      }
      parent += (i == 0 ? "" : "/") + segments[i];
    }
    break;
  }
  return objects;
}

std::string explain_not_found(const Invocation& call, std::string_view path) {
  const std::vector<ObjectReference> objects = objects_in_path(path);
  for (const ObjectReference& object : objects) {
    std::vector<std::string> names;
    try {
      // Not list(), which would try to explain a 404 of its own.
      const auto response = call.send("GET", object.list_path + "?columns=name&disable_stats=true");
      if (response.status != 200) continue;
      for (const JsonFields& row : parse_rows(response.body)) names.push_back(row.text_or("name"));
    } catch (const std::exception&) {
      break;
    }
    if (has_word(names, object.name)) continue;
    const std::string hint = other_vhost_hint(call, object);
    return describe_missing(object) + (hint.empty() ? did_you_mean(object.name, names) : hint);
  }
  if (objects.size() == 2 && objects[1].kind == "user") {
    return fmt::format("User '{}' has no such permissions in vhost '{}'.",
                       printable(objects[1].name), printable(objects[0].name));
  }
  return fmt::format("The broker answered 404 Not Found for /api/{}.{}", path,
                     call.has("url") ? " Check that --url is the management URL." : "");
}

std::string describe_position(std::string_view text, std::size_t offset) {
  const std::string_view before = text.substr(0, offset);
  const std::string_view line = before.substr(before.rfind('\n') + 1);
  const auto starts_character = [](char c) { return (c & 0xc0) != 0x80; };
  return fmt::format("line {}, column {}", std::count(before.begin(), before.end(), '\n') + 1,
                     std::count_if(line.begin(), line.end(), starts_character) + 1);
}

JsonFields parse_json_object(std::string_view text, std::string_view source,
                             std::string_view example) {
  return parse_enclosed("", text, "", source, example);
}

JsonFields parse_json_value(std::string_view text, std::string_view source,
                            std::string_view example) {
  return parse_enclosed("{\"value\":", text, "}", source, example);
}

}  // namespace leveret::ctl
