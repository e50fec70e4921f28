#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "config/model/arguments.h"
#include "queue/entry.h"
#include "queue/selection/message_place.h"

namespace leveret::queue {

// A hundred years. Sums and products of such times do not overflow.
inline constexpr MonotonicMs kRetryDelayMax = MonotonicMs{100} * 365 * 86'400'000;

inline bool has_retries(const config::QueueSettings& settings) {
  return settings.retry_type.value_or(config::RetryType::kDisabled) !=
             config::RetryType::kDisabled &&
         settings.retry_min_ms.value_or(0) > 0;
}

// How long a returned message waits, in milliseconds; 0: not at all. `failed` is true for a
// rejection or a lost consumer, and false for basic.nack. `seed` decides the jitter of an
// exponential wait.
MonotonicMs retry_delay(const config::QueueSettings& settings, bool failed,
                        std::uint32_t delivery_count, std::uint64_t seed);
// The longest result of retry_delay().
MonotonicMs longest_retry_delay(const config::QueueSettings& settings);

// The time of a retry is stored in a header of the message, so it passes through the journal, pages
// and replicas like the rest of the message. store/LOG_FORMAT.md describes the header.
void write_retry_time(Entry& entry, MonotonicMs due);
std::optional<MonotonicMs> read_retry_time(const Entry& entry);
// The same for a time that a consumer has chosen, which holds whatever the queue's settings are.
void write_chosen_retry_time(Entry& entry, MonotonicMs due);
std::optional<MonotonicMs> read_chosen_retry_time(const Entry& entry);
// Returns the message as it was published.
MessageRef without_retry_time(const MessageRef& message);

// The ready messages of one queue that wait for their retry.
class RetryWaits {
 public:
  void add(MessagePlace place, MonotonicMs due);
  // Does nothing for a message that does not wait.
  void remove(std::uint64_t seq);
  bool contains(std::uint64_t seq) const { return !due_.empty() && due_.contains(seq); }
  // Empty: the message does not wait.
  std::optional<MonotonicMs> due_of(std::uint64_t seq) const {
    return contains(seq) ? std::optional(due_.at(seq)) : std::nullopt;
  }
  std::uint64_t size() const { return due_.size(); }
  // The memory of the waits themselves.
  std::uint64_t bytes() const { return bytes_of(due_) + heap_.capacity() * sizeof(Wait); }
  // No wait ends before this time. kNever: no message waits.
  MonotonicMs next_due() const { return heap_.empty() ? kNever : heap_.front().due; }
  // Removes one message whose wait has ended by `now`, and returns it.
  std::optional<MessagePlace> take_due(MonotonicMs now);

 private:
  struct Wait {
    MonotonicMs due = 0;
    MessagePlace place;
    bool operator>(const Wait& other) const { return due > other.due; }
  };

  bool is_current(const Wait& wait) const;

  CountedMap<MonotonicMs> due_;  // By seq.
  // Earliest first. It may still list messages that were removed.
  std::vector<Wait, CountedAllocator<Wait>> heap_;
};

}  // namespace leveret::queue
