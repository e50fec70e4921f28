#include "server/management/api/messages/message_filter.h"

#include <array>
#include <cstddef>
#include <cstring>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "config/model/discard_reasons.h"
#include "protocol/base/words.h"
#include "queue/message/message_view.h"
#include "server/management/api/messages/recorded_discard.h"

namespace leveret::server {
namespace {

// A client may have written the header, so a value may have any type and length.
std::string_view as_name(const protocol::FieldValue& value) {
  return value.string().value_or("").substr(0, UINT8_MAX);
}

}  // namespace

std::optional<RecordedDeath> find_death(const queue::Message& message, bool first) {
  const protocol::FieldTable headers = headers_of(message);
  for (const protocol::FieldValue& item : headers.get("x-death").items()) {
    const protocol::FieldTable death = item.entries();
    const std::string_view queue = as_name(death.get("queue"));
    if (queue.empty() || (first && queue != as_name(headers.get("x-first-death-queue")))) continue;
    const protocol::FieldArray keys = death.get("routing-keys").items();
    return RecordedDeath{queue, as_name(death.get("reason")), as_name(death.get("exchange")),
                         as_name(*keys.begin())};
  }
  return std::nullopt;
}

MessageFilter::MessageFilter(JsonFields filter)
    : filter_(std::move(filter)), headers_(filter_.object("headers")) {
  constexpr std::array kTexts{"contains",       "routing_key",  "exchange",
                              "reason",         "died_in",      "rule",
                              "discard_reason", "discard_kind", "discard_source"};
  constexpr std::size_t kHeadersMax = 100;
  std::size_t headers = 0;
  for ([[maybe_unused]] const auto& entry : headers_.all()) {
    if (++headers > kHeadersMax)
      throw std::invalid_argument("filter: headers may have at most 100 entries");
  }
  for (const auto& [key, value] : filter_.all()) {
    if (key == "ids" && value.array()) {
      ids_.emplace();
      for (const protocol::FieldValue& id : protocol::FieldArray(value.payload))
        ids_->insert(id.integer().value_or(0));
    } else if (key != "headers" && (!has_word(kTexts, key) || !value.string())) {
      throw std::invalid_argument(fmt::format(
          "filter: '{}' is not understood; expected a list ids, an object headers, or text for {}",
          key, fmt::join(kTexts, ", ")));
    }
  }
  if (filter_.has("discard_reason") &&
      !has_word(config::kDiscardReasonNames, filter_.text("discard_reason"))) {
    throw std::invalid_argument(fmt::format("the reason of a discard must be one of {}",
                                            fmt::join(config::kDiscardReasonNames, ", ")));
  }
  if (filter_.has("rule")) rule_ = std::make_unique<MessageRule>(filter_.text("rule"));
}

bool MessageFilter::matches(const queue::Entry& entry) const {
  const queue::Message& message = *entry.message;
  if (ids_ && !ids_->contains(static_cast<std::int64_t>(entry.seq.value))) return false;
  const protocol::FieldTable headers =
      headers_.all().empty() ? protocol::FieldTable() : headers_of(message);
  for (const auto& [key, wanted] : headers_.all()) {
    if (!protocol::equivalent(headers.get(key), wanted)) return false;
  }
  for (const auto& [key, value] : filter_.all()) {
    const std::string_view wanted = value.payload;
    const auto has_it = [wanted](std::string_view bytes) {
      return wanted.empty() ||
             (!bytes.empty() &&
              ::memmem(bytes.data(), bytes.size(), wanted.data(), wanted.size()) != nullptr);
    };
    if (key == "contains" && !has_it(message.body()) && !has_it(message.routing_key()) &&
        !has_it(message.properties()))
      return false;
    if (key == "routing_key" && message.routing_key() != wanted) return false;
    if (key == "exchange" && message.exchange() != wanted) return false;
    if (key == "reason" && find_death(message).value_or(RecordedDeath()).reason != wanted)
      return false;
    if (key == "died_in" && find_death(message).value_or(RecordedDeath()).queue != wanted)
      return false;
    if (key == "discard_reason" && RecordedDiscard(message).reason != wanted) return false;
    if (key == "discard_kind" && RecordedDiscard(message).kind() != wanted) return false;
    if (key == "discard_source" && RecordedDiscard(message).source() != wanted) return false;
  }
  return !rule_ || rule_->matches(message);
}

void MessageFilter::write_undecided(JsonWriter& out) const {
  if (rule_ && rule_->undecided() > 0) out.field("undecided", rule_->undecided());
}

}  // namespace leveret::server
