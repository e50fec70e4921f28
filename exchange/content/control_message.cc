#include "exchange/content/control_message.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <set>
#include <simdjson.h>

#include "config/rule/like.h"
#include "config/rule/parser.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"

namespace leveret::exchange {
namespace {

using Op = ControlMessage::Op;
// An error message, or the empty string for success.
using ParseError = std::string;

constexpr auto kOps = std::to_array<std::string_view>({"subscribe", "unsubscribe", "replace"});
constexpr const char* kExpectedOp = "op: expected subscribe, unsubscribe or replace";
constexpr double kTtlMaxMs = 315360000000;  // ten years, as for messages
constexpr std::size_t kKeysMax = 256;

// Some languages write 5 as 5.0.
template <typename Integer>
bool read_integer(simdjson::dom::element value, double min, double max, Integer* to) {
  double number = 0;
  if (value.get(number) != simdjson::SUCCESS) return false;
  if (number < min || number > max || number != std::floor(number)) return false;
  *to = static_cast<Integer>(number);
  return true;
}

ParseError read_member(std::string_view key, simdjson::dom::element value,
                       ControlMessage* message) {
  std::string_view text;
  const bool is_text = value.get(text) == simdjson::SUCCESS;
  if (key == "op") {
    const auto* found = std::find(kOps.begin(), kOps.end(), text);
    if (found == kOps.end()) return kExpectedOp;
    message->op = static_cast<Op>(found - kOps.begin());
  } else if (key == "queue") {
    message->queue = text;
  } else if (key == "rule") {
    if (!is_text) return "rule: expected text";
    if (std::string error; !config::rule::parse(text, &error)) return "invalid rule at " + error;
    message->rules = {std::string(text)};
  } else if (key == "priority") {
    if (!read_integer(value, INT32_MIN, INT32_MAX, &message->priority)) {
      return "priority: expected an integer of 32 bits";
    }
  } else if (key == "ttl") {
    if (!read_integer(value, 1, kTtlMaxMs, &message->ttl_ms)) {
      return "ttl: expected milliseconds, from 1 to ten years";
    }
  } else {
    // Unknown members are refused: an unsubscribe with a misspelt "rule" would remove all rules.
    return "unknown member '" + std::string(key.substr(0, protocol::utf8_cut(key, 40))) +
           "': expected op, queue, rule, priority or ttl";
  }
  return {};
}

ParseError read_json(std::string_view body, ControlMessage* message) {
  simdjson::dom::parser parser;
  simdjson::dom::object object;
  if (const auto error = parser.parse(body.data(), body.size()).get(object)) {
    return std::string("invalid JSON: ") + simdjson::error_message(error);
  }
  if (!object["op"].is_string()) return kExpectedOp;
  for (const auto [key, value] : object) {
    if (value.is_null()) continue;
    if (ParseError problem = read_member(key, value, message); !problem.empty()) return problem;
  }
  if (message->rules.empty() && message->op != Op::kUnsubscribe) return "rule: expected one";
  return {};
}

std::string begins_with_rule(std::string_view character) {
  if (character == "%" || character == "_") {
    return "body LIKE '!" + std::string(character) + "%' ESCAPE '!'";
  }
  return "body LIKE '" + std::string(character == "'" ? "''" : character) + "%'";
}

ParseError read_text(std::string_view body, ControlMessage* message) {
  const std::size_t colon = body.find(':');
  if (colon == 0 || colon == std::string_view::npos || !protocol::valid_utf8(body)) {
    return "expected a JSON object, or KEYS:QUEUE in UTF-8";
  }
  message->queue = body.substr(colon + 1, body.find_last_not_of("\r\n") - colon);
  std::set<std::string_view> seen;
  for (std::string_view keys = body.substr(0, colon); !keys.empty();) {
    const std::string_view character = keys.substr(0, config::rule::character_size(keys));
    keys.remove_prefix(character.size());
    if (seen.insert(character).second) message->rules.push_back(begins_with_rule(character));
    if (seen.size() > kKeysMax) return "expected at most 256 keys";
  }
  return {};
}

ParseError read(std::string_view body, ControlMessage* message) {
  if (body.size() > kControlMessageBytesMax) return "expected at most 65536 bytes";
  if (body.starts_with("\xEF\xBB\xBF")) body.remove_prefix(3);
  const std::string_view words =
      body.substr(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  // A list of objects also contains a colon, and would otherwise be read as KEYS:QUEUE.
  if (words.starts_with("[{")) return "expected one JSON object, not a list";
  ParseError problem = words.starts_with('{') ? read_json(body, message) : read_text(body, message);
  if (!problem.empty()) return problem;
  const std::string& queue = message->queue;
  if (queue.empty() || queue.size() > protocol::kShortStringMax ||
      queue.find_first_of("\r\n") != std::string::npos) {
    return "queue: expected a name of 1 to 255 bytes on one line";
  }
  return {};
}

}  // namespace

std::optional<ControlMessage> parse_control_message(std::string_view body, std::string* error) {
  ControlMessage message;
  *error = read(body, &message);
  if (!error->empty()) return std::nullopt;
  return message;
}

}  // namespace leveret::exchange
