#include "config/model/router_settings.h"

#include <algorithm>

#include "protocol/limits.h"

namespace leveret::config {
namespace {

constexpr auto kConflicts =
    std::to_array<std::string_view>({"all", "first", "last", "reject", "share", "latest"});
// Each event loop keeps buffers of several times the size of the largest body that it has examined.
constexpr std::int64_t kExaminedBodyMax = 16 << 20;

bool is_name(std::optional<std::string_view> text) {
  return text && text->size() <= protocol::kShortStringMax &&
         text->find_first_of("\r\n") == std::string_view::npos;
}

}  // namespace

const char* set_router_key(std::string_view key, const protocol::FieldValue& value,
                           RouterSettings* settings) {
  const std::optional<std::string_view> text = value.string();
  if (key == "x-conflict") {
    const auto* found = std::find(kConflicts.begin(), kConflicts.end(), text);
    if (found == kConflicts.end()) return "all, first, last, latest, share or reject";
    settings->conflict = static_cast<Conflict>(found - kConflicts.begin());
  } else if (key == "x-control-queue") {
    if (!is_name(text) || text->empty() || text->starts_with("amq.")) {
      return "a queue's name that does not begin with amq.";
    }
    settings->control_queue = *text;
  } else if (key == "x-declare-queues") {
    if (!value.boolean()) return "true or false";
    settings->declares_queues = *value.boolean();
  } else if (key == "x-announce-exchange") {
    if (!is_name(text)) return "an exchange's name";
    settings->announce_exchange = *text;
  } else if (key == "x-max-examined-body") {
    const std::int64_t bytes = value.integer().value_or(-1);
    if (bytes < 0 || bytes > kExaminedBodyMax) return "bytes, at most 16777216";
    settings->body_bytes_max = static_cast<std::uint64_t>(bytes);
  } else if (key == "x-decompress") {
    if (!value.boolean()) return "true or false";
    settings->decompresses = *value.boolean();
  }
  return nullptr;
}

std::optional<protocol::AmqpError> read_router_arguments(protocol::FieldTable arguments,
                                                         RouterSettings* settings) {
  for (const auto& [key, value] : arguments) {
    if (const char* expected = set_router_key(key, value, settings)) {
      return protocol::make_error(
          protocol::ReplyCode::kPreconditionFailed,
          "invalid arg '" + std::string(key) + "' for an x-router: expected " + expected);
    }
  }
  return std::nullopt;
}

}  // namespace leveret::config
