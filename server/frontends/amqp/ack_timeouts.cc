#include "server/frontends/amqp/ack_timeouts.h"

#include <algorithm>
#include <utility>

namespace leveret::server {
namespace {

constexpr MonotonicMs kIntervalMaxMs = 1000;
constexpr MonotonicMs kIntervalMinMs = 10;
// Marks of one channel: an hour's worth. With more, a delivery that is older is found later.
constexpr std::size_t kMarksMax = 4096;

}  // namespace

void AckTimeouts::watch_consumer(ConsumerKey key, Watch watch) {
  if (watch.timeout_ms == 0) {
    consumers_.erase(key);
  } else {
    consumers_[key] = {std::move(watch), false};
  }
}

void AckTimeouts::watch_gets(const QueueId& queue, Watch watch) {
  if (watch.timeout_ms == 0) {
    gets_.erase(queue);
  } else {
    gets_[queue] = std::move(watch);
  }
}

void AckTimeouts::consumer_gone(ConsumerKey key) {
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  // Without a mark nothing is unacknowledged.
  if (marks_.empty()) {
    consumers_.erase(at);
  } else {
    at->second.gone = true;
  }
}

void AckTimeouts::mark(MonotonicMs now, std::uint64_t last_tag) {
  // Whatever came since the last mark is not older than that.
  if (!marks_.empty() && marks_.back().tag == last_tag) return;
  marks_.push_back({now, last_tag});
  if (marks_.size() <= kMarksMax) return;
  // Every other one, so that those that stay are still spread over the whole time.
  std::deque<Mark> kept;
  for (std::size_t i = 1; i < marks_.size(); i += 2) kept.push_back(marks_[i]);
  if (kept.back().tag != marks_.back().tag) kept.push_back(marks_.back());
  marks_.swap(kept);
}

const AckTimeouts::Watch* AckTimeouts::find(const UnackedDeliveries::Entry& entry) const {
  if (entry.consumer == 0) {
    const auto at = gets_.find(entry.queue);
    return at == gets_.end() ? nullptr : &at->second;
  }
  const auto at = consumers_.find(entry.consumer);
  return at == consumers_.end() ? nullptr : &at->second.watch;
}

std::int64_t AckTimeouts::shortest_ms() const {
  std::int64_t shortest = 0;
  const auto look = [&shortest](std::int64_t ms) {
    if (shortest == 0 || ms < shortest) shortest = ms;
  };
  for (const auto& [key, watched] : consumers_) look(watched.watch.timeout_ms);
  for (const auto& [queue, watch] : gets_) look(watch.timeout_ms);
  return shortest;
}

std::optional<AckTimeouts::Overdue> AckTimeouts::find_overdue(
    MonotonicMs now, const UnackedDeliveries& unacked) const {
  const std::int64_t shortest = shortest_ms();
  if (shortest == 0) return std::nullopt;
  // Only what is older than the shortest timeout has to be looked at: as a rule, nothing.
  auto mark = marks_.begin();
  std::optional<Overdue> overdue;
  unacked.find_oldest([&](const UnackedDeliveries::Entry& entry) {
    while (mark != marks_.end() && mark->tag < entry.tag) ++mark;
    if (mark == marks_.end() || now - mark->at < shortest) return true;
    const Watch* watch = find(entry);
    if (watch == nullptr || now - mark->at < watch->timeout_ms) return false;
    overdue = Overdue{entry.tag, *watch};
    return true;
  });
  return overdue;
}

void AckTimeouts::forget_before(std::uint64_t oldest_tag) {
  while (!marks_.empty() && marks_.front().tag < oldest_tag) marks_.pop_front();
}

void AckTimeouts::reset() {
  marks_.clear();
  std::erase_if(consumers_, [](const auto& item) { return item.second.gone; });
  gets_.clear();
}

MonotonicMs AckTimeouts::interval_ms() const {
  const std::int64_t shortest = shortest_ms();
  if (shortest == 0) return kIntervalMaxMs;
  return std::clamp<MonotonicMs>(shortest / 10, kIntervalMinMs, kIntervalMaxMs);
}

}  // namespace leveret::server
