#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string_view>

#include "queue/entry.h"
#include "server/management/api/messages/message_rule.h"
#include "server/runtime/json/fields.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// One entry of a message's x-death header. The members are views into the message.
struct RecordedDeath {
  std::string_view queue, reason, exchange, routing_key;
};

// Returns the latest entry of x-death, or with `first` the entry for x-first-death-queue. The
// result is empty if the message is not a dead letter.
std::optional<RecordedDeath> find_death(const queue::Message& message, bool first = false);

// Selects the messages that meet all conditions in the "filter" object of a request. The
// constructor throws std::invalid_argument for a bad filter. That includes an unknown key, because
// ignoring it would select every message.
class MessageFilter {
 public:
  explicit MessageFilter(JsonFields filter);

  bool matches(const queue::Entry& entry) const;
  // Writes the field "undecided", unless it is 0; see MessageRule::undecided().
  void write_undecided(JsonWriter& out) const;
  // The largest number of messages that can match.
  std::uint64_t most() const { return ids_ ? ids_->size() : UINT64_MAX; }

  // No message with a lower id matches.
  std::uint64_t least_id() const {
    return ids_ && !ids_->empty()
               ? static_cast<std::uint64_t>(std::max<std::int64_t>(*ids_->begin(), 0))
               : 0;
  }

 private:
  const JsonFields filter_;
  const JsonFields headers_;
  std::optional<std::set<std::int64_t>> ids_;
  std::unique_ptr<MessageRule> rule_;  // may be null
};

}  // namespace leveret::server
