#include "queue/selection/retry_waits.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <string_view>

#include "queue/message/message_editor.h"

namespace leveret::queue {
namespace {

constexpr std::string_view kRetryTimeHeader = "x-leveret-retry-at";
// Added to the header's value if a consumer has chosen the time.
constexpr std::int64_t kChosenRetryMark = std::int64_t{1} << 44;
static_assert(4 * kRetryDelayMax < kChosenRetryMark);

// The header's value is the time since the publish, times two. It is odd if the message had no
// header table, so that the table can be removed with the header.
struct RetryTime {
  MonotonicMs since_publish = 0;
  bool added_table = false;
  bool is_chosen = false;
};

std::optional<RetryTime> find_retry_time(protocol::FieldTable headers) {
  const std::int64_t value = headers.integer_or(kRetryTimeHeader, -1);
  if (value < 0) return std::nullopt;
  if (value / kChosenRetryMark == 1)
    return RetryTime{(value - kChosenRetryMark) / 2, value % 2 != 0, /*is_chosen=*/true};
  return RetryTime{std::min(value / 2, 2 * kRetryDelayMax), value % 2 != 0};
}

// Copies the message with this retry time in place of its own.
MessageRef replace_retry_time(const Message& message, std::optional<MonotonicMs> since_publish,
                              std::int64_t mark = 0) {
  MessageEditor editor(message);
  const auto before = find_retry_time(editor.header_table());
  const bool added_table = before ? before->added_table : !editor.headers;
  protocol::FieldTableBuilder table;
  table.copy_without(editor.header_table(), {kRetryTimeHeader});
  if (since_publish)
    table.int64(kRetryTimeHeader, mark + 2 * *since_publish + (added_table ? 1 : 0));
  editor.headers = protocol::FieldTable(table.bytes());
  if (table.bytes().empty() && added_table) editor.headers.reset();
  return editor.build({.verified_sender = message.has_verified_sender()});
}

// The jitter adds up to a quarter. Near the maximum it subtracts instead, so that the waits of
// messages that failed together still differ.
MonotonicMs exponential_retry_delay(MonotonicMs shortest, MonotonicMs longest, MonotonicMs attempt,
                                    std::uint64_t seed) {
  MonotonicMs wait = shortest;
  for (; attempt > 1 && wait < longest; --attempt) wait *= 2;
  const MonotonicMs high = std::min(wait + wait / 4, longest);
  const MonotonicMs low = std::max(shortest, high - high / 5);
  // Multiples of the golden ratio spread consecutive seeds evenly between 0 and 1.
  const double fraction = std::ldexp(static_cast<double>(seed * 0x9e3779b97f4a7c15U), -64);
  return low + std::llround(fraction * static_cast<double>(high - low));
}

}  // namespace

MonotonicMs longest_retry_delay(const config::QueueSettings& settings) {
  const MonotonicMs shortest = settings.retry_min_ms.value_or(0);
  return std::min(settings.retry_max_ms.value_or(shortest), kRetryDelayMax);
}

MonotonicMs retry_delay(const config::QueueSettings& settings, bool failed,
                        std::uint32_t delivery_count, std::uint64_t seed) {
  using config::RetryType;
  if (!has_retries(settings)) return 0;
  if (settings.retry_type == (failed ? RetryType::kReturned : RetryType::kFailed)) return 0;
  const MonotonicMs longest = longest_retry_delay(settings);
  const MonotonicMs step = settings.retry_min_ms.value_or(0);
  const MonotonicMs steps = std::max<std::uint32_t>(delivery_count, 1);
  if (settings.retry_backoff == config::RetryBackoff::kExponential)
    return exponential_retry_delay(std::min(step, longest), longest, steps, seed);
  return step > longest / steps ? longest : step * steps;
}

void write_retry_time(Entry& entry, MonotonicMs due) {
  entry.message =
      replace_retry_time(*entry.message, std::max<MonotonicMs>(due - entry.published_at, 0));
}

std::optional<MonotonicMs> read_retry_time(const Entry& entry) {
  const auto time = find_retry_time(headers_of(*entry.message));
  if (!time) return std::nullopt;
  return entry.published_at + time->since_publish;
}

void write_chosen_retry_time(Entry& entry, MonotonicMs due) {
  entry.message = replace_retry_time(
      *entry.message, std::max<MonotonicMs>(due - entry.published_at, 0), kChosenRetryMark);
}

std::optional<MonotonicMs> read_chosen_retry_time(const Entry& entry) {
  const auto time = find_retry_time(headers_of(*entry.message));
  if (!time || !time->is_chosen) return std::nullopt;
  return entry.published_at + time->since_publish;
}

MessageRef without_retry_time(const MessageRef& message) {
  if (!find_retry_time(headers_of(*message))) return message;
  return replace_retry_time(*message, std::nullopt);
}

void RetryWaits::add(MessagePlace place, MonotonicMs due) {
  due_[place.seq] = due;
  adjust_capacity(due_);
  heap_.push_back({due, place});
  std::push_heap(heap_.begin(), heap_.end(), std::greater<>());
}

bool RetryWaits::is_current(const Wait& wait) const {
  const auto found = due_.find(wait.place.seq);
  return found != due_.end() && found->second == wait.due;
}

void RetryWaits::remove(std::uint64_t seq) {
  if (due_.empty() || due_.erase(seq) == 0) return;
  adjust_capacity(due_);
  constexpr std::size_t kSlack = 1024;
  if (heap_.capacity() <= kSlack + 4 * due_.size()) return;
  std::erase_if(heap_, [this](const Wait& wait) { return !is_current(wait); });
  std::make_heap(heap_.begin(), heap_.end(), std::greater<>());
  heap_.shrink_to_fit();
}

std::optional<MessagePlace> RetryWaits::take_due(MonotonicMs now) {
  while (!heap_.empty() && heap_.front().due <= now) {
    std::pop_heap(heap_.begin(), heap_.end(), std::greater<>());
    const Wait wait = heap_.back();
    heap_.pop_back();
    if (!is_current(wait)) continue;
    remove(wait.place.seq);
    return wait.place;
  }
  return std::nullopt;
}

}  // namespace leveret::queue
