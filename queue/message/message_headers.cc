#include "queue/message/message_headers.h"

#include <string>
#include <utility>
#include <vector>

namespace leveret::queue {
namespace {

constexpr std::string_view kDeaths = "x-death";
constexpr std::string_view kFederationHops = "x-received-from";

bool is_history_header(std::string_view name) {
  return name == kDeaths || name.starts_with("x-first-death-") ||
         name.starts_with("x-last-death-") || name == "x-shovelled" ||
         name == "x-shovelled-timestamp" || name == "x-original-exchange" ||
         name == "x-original-routing-key" || name == "x-original-cc" || name == "x-opt-reason" ||
         name == "x-opt-condition" || name == "x-opt-info";
}

// Null: the message does not fit even so.
MessageRef without_history(const Message& message, protocol::FieldTable headers,
                           std::size_t excess_bytes) {
  protocol::FieldTableBuilder kept;
  for (const auto& field : headers) {
    if (const auto hops = field.value.array(); hops && field.name == kFederationHops) {
      // The number of hops must stay, or the message could circle between brokers forever.
      std::string blank;
      for ([[maybe_unused]] const auto& hop : *hops) protocol::append_array_table(blank, "");
      kept.array(field.name, blank);
    } else if (!is_history_header(field.name)) {
      kept.value(field.name, field.value);
    }
  }
  if (kept.bytes().size() + excess_bytes > headers.bytes().size()) return nullptr;
  return with_headers(message, protocol::FieldTable(kept.bytes()));
}

}  // namespace

MessageRef with_shorter_history(const Message& message, std::uint32_t frame_max) {
  const std::size_t size = message.body_frame_at() - message.header_frame_at();
  const protocol::FieldTable headers = headers_of(message);
  const auto list = headers.get(kDeaths).array();
  const std::size_t too_much = size - frame_max;
  if (!list) return without_history(message, headers, too_much);

  // Newest first.
  std::string entries;
  std::vector<std::size_t> ends{0};
  for (const protocol::FieldValue& item : *list) {
    if (const auto entry = item.table()) protocol::append_array_table(entries, entry->bytes());
    ends.push_back(entries.size());
  }
  const std::size_t whole = entries.size();
  while (!ends.empty() && whole - ends.back() < too_much) ends.pop_back();
  if (ends.empty()) return without_history(message, headers, too_much);
  entries.resize(ends.back());

  protocol::FieldTableBuilder kept;
  bool first = true;  // a client may send the name twice
  for (const auto& field : headers) {
    if (field.name != kDeaths) {
      kept.value(field.name, field.value);
    } else if (std::exchange(first, false)) {
      kept.array(kDeaths, entries);
    }
  }
  const std::string table = kept.take();
  return with_headers(message, protocol::FieldTable(table));
}

}  // namespace leveret::queue
