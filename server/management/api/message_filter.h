#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <stdexcept>
#include <string_view>

#include "queue/entry.h"
#include "server/runtime/json/fields.h"

namespace leveret::server {

// One entry of a message's x-death header. Views into the message.
struct RecordedDeath {
  std::string_view queue, reason, exchange, routing_key;
};

// The last death, or that in the queue of the first. Empty: it is no dead letter.
std::optional<RecordedDeath> find_death(const queue::Message& message, bool first = false);

// Which messages a request means: those that meet all conditions of its "filter". The constructor
// throws std::invalid_argument, also for an unknown key, which would else select everything.
class MessageFilter {
 public:
  explicit MessageFilter(JsonFields filter);

  bool takes(const queue::Entry& entry) const;
  // How many it can take at most.
  std::uint64_t most() const { return ids_ ? ids_->size() : UINT64_MAX; }

  // It takes none with a lower id.
  std::uint64_t least_id() const {
    return ids_ && !ids_->empty()
               ? static_cast<std::uint64_t>(std::max<std::int64_t>(*ids_->begin(), 0))
               : 0;
  }

 private:
  const JsonFields filter_;
  const JsonFields headers_;
  std::optional<std::set<std::int64_t>> ids_;
};

}  // namespace leveret::server
