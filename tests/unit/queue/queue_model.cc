#include "tests/unit/queue/queue_model.h"

#include <algorithm>
#include <utility>

namespace leveret::queue::test {
namespace {

std::string numbered(std::uint64_t seq) {
  return "#" + std::to_string(seq);
}

}  // namespace

QueueModel::QueueModel(const QueueOptions& options, MonotonicMs now)
    : options_(options),
      priority_max_(options.settings.max_priority.value_or(0)),
      settings_(options.settings),
      implicit_priorities_(options.settings.implicit_priorities),
      last_used_(now) {}

std::size_t QueueModel::level(const Message& message) const {
  // In these tests, priority 0 is a message without the property.
  if (implicit_priorities_)
    return message.priority == 0 ? 4 : std::min<std::size_t>(message.priority, 31);
  return std::min<std::size_t>(message.priority, priority_max_);
}

std::size_t QueueModel::first() const {
  std::size_t best = 0;
  for (std::size_t i = 1; i < ready_.size(); ++i) {
    const bool higher = level(ready_[i]) > level(ready_[best]);
    const bool older = level(ready_[i]) == level(ready_[best]) && ready_[i].seq < ready_[best].seq;
    if (higher || older) best = i;
  }
  return best;
}

std::size_t QueueModel::least() const {
  if (settings_.overflow_drops == config::OverflowDrops::kHighestPriority) return first();
  std::size_t best = 0;
  for (std::size_t i = 1; i < ready_.size(); ++i) {
    const bool lower = level(ready_[i]) < level(ready_[best]);
    const bool older = level(ready_[i]) == level(ready_[best]) && ready_[i].seq < ready_[best].seq;
    if (lower || older) best = i;
  }
  return best;
}

QueueModel::Message QueueModel::take_ready(std::size_t index) {
  const Message message = ready_[index];
  ready_.erase(ready_.begin() + static_cast<std::ptrdiff_t>(index));
  return message;
}

std::optional<QueueModel::Message> QueueModel::take_unacked(std::uint64_t seq) {
  for (std::size_t i = 0; i < unacked_.size(); ++i) {
    if (unacked_[i].seq != seq) continue;
    const Message message = unacked_[i];
    unacked_.erase(unacked_.begin() + static_cast<std::ptrdiff_t>(i));
    refresh_consumers();
    return message;
  }
  return std::nullopt;
}

MonotonicMs QueueModel::expiry(const Message& message) const {
  MonotonicMs at = kNever;
  if (settings_.message_ttl_ms) at = message.published_at + *settings_.message_ttl_ms;
  for (const config::EarlierTtl& earlier : settings_.earlier_ttls) {
    if (message.published_at > earlier.published_until_ms) continue;
    at = std::max(at, earlier.ttl_ms == INT64_MAX ? kNever : message.published_at + earlier.ttl_ms);
  }
  if (message.expiration_ms >= 0) {
    at = std::min(at, message.published_at + message.expiration_ms);
  }
  return at;
}

// Whoever comes to have credit queues up behind those that have it.
void QueueModel::refresh_consumers() {
  for (std::size_t i = 0; i < consumers_.size(); ++i) {
    Consumer& consumer = consumers_[i];
    const auto held = std::count_if(unacked_.begin(), unacked_.end(), [&](const Message& message) {
      return message.consumer == consumer.id;
    });
    const bool credit = !consumer.paused &&
                        consumer.delivered < consumer.granted.value_or(UINT64_MAX) &&
                        (consumer.no_ack || consumer.prefetch == 0 || held < consumer.prefetch);
    const bool waits =
        credit && !settings_.paused && (i == 0 || !options_.settings.single_active_consumer);
    if (waits && !consumer.waits) consumer.since = ++turn_;
    consumer.waits = waits;
  }
}

QueueModel::Consumer* QueueModel::next_consumer() {
  Consumer* best = nullptr;
  for (Consumer& consumer : consumers_) {
    if (!consumer.waits) continue;
    if (best == nullptr || consumer.priority > best->priority ||
        (consumer.priority == best->priority && consumer.since < best->since)) {
      best = &consumer;
    }
  }
  if (best != nullptr) best->since = ++turn_;
  return best;
}

bool QueueModel::anybody_waits() const {
  return std::any_of(consumers_.begin(), consumers_.end(),
                     [](const Consumer& consumer) { return consumer.waits; });
}

void QueueModel::deliver(Consumer& consumer, Message message) {
  said_.push_back("deliver " + numbered(message.seq) + " to " + std::to_string(consumer.id) +
                  (message.redelivered ? " again" : "") + (consumer.no_ack ? " no-ack" : "") +
                  " count " + std::to_string(message.count));
  ++consumer.delivered;
  if (consumer.no_ack) {
    gone(message, nullptr);
    refresh_consumers();
    return;
  }
  message.consumer = consumer.id;
  unacked_.push_back(message);
  refresh_consumers();
}

void QueueModel::gone(const Message& message, const char* reason) {
  if (reason != nullptr && settings_.keeps_dead_letters()) {
    said_.push_back("dead " + numbered(message.seq) + " " + reason + " kept");
    dead_.push_back({message, false});
    dead_.back().message.reason = reason;
    return;
  }
  if (reason != nullptr && settings_.dead_letter_exchange) {
    said_.push_back("dead " + numbered(message.seq) + " " + reason);
  }
  if (message.appended) said_.push_back("settle " + numbered(message.seq));
}

PublishResult QueueModel::publish(Message message, MonotonicMs now) {
  using Result = PublishResult;
  if (settings_.overflow != config::Overflow::kDropHead) {
    const std::size_t before = ready_.size();
    ready_.push_back(message);
    for (const Dead& dead : dead_) ready_.push_back(dead.message);
    const bool over = over_limit();
    ready_.resize(before);
    if (over) {
      if (settings_.overflow == config::Overflow::kRejectPublishDlx) gone(message, "maxlen");
      return Result::kRejected;
    }
  }
  if (settings_.deduplicates && has_value_of(message)) return Result::kDuplicate;
  message.seq = ++last_seq_;
  message.published_at = now;
  message.expires_at = expiry(message);
  Consumer* consumer = ready_.empty() ? next_consumer() : nullptr;
  if (options_.durable && message.persistent && (consumer == nullptr || !consumer->no_ack)) {
    message.appended = true;
    said_.push_back("append " + numbered(message.seq));
  }
  if (consumer != nullptr) {
    deliver(*consumer, message);
  } else if (message.expires_at <= now) {
    gone(message, "expired");
  } else {
    if (ready_.empty()) implicit_priorities_ = settings_.implicit_priorities;
    ready_.push_back(message);
    drop_heads();
  }
  return Result::kAccepted;
}

bool QueueModel::has_value_of(const Message& message) const {
  if (message.value.empty()) return false;
  const auto same = [&](const Message& other) {
    const bool would_be_lost = options_.durable && message.persistent && !other.persistent;
    return other.value == message.value && !would_be_lost;
  };
  return std::any_of(ready_.begin(), ready_.end(), same) ||
         std::any_of(unacked_.begin(), unacked_.end(), same);
}

bool QueueModel::over_limit() const {
  const QueueCounts now = counts();
  return (settings_.max_length && static_cast<std::int64_t>(now.ready) > *settings_.max_length) ||
         (settings_.max_length_bytes &&
          static_cast<std::int64_t>(now.ready_bytes) > *settings_.max_length_bytes);
}

void QueueModel::drop_heads() {
  if (settings_.overflow != config::Overflow::kDropHead) return;
  while (!ready_.empty() && over_limit()) gone(take_ready(least()), "maxlen");
}

void QueueModel::expire(MonotonicMs now) {
  for (;;) {
    std::optional<std::size_t> due;
    for (std::size_t i = 0; i < ready_.size(); ++i) {
      if (ready_[i].expires_at > now) continue;
      if (!due || std::pair(ready_[i].expires_at, ready_[i].seq) <
                      std::pair(ready_[*due].expires_at, ready_[*due].seq)) {
        due = i;
      }
    }
    if (!due) return;
    gone(take_ready(*due), "expired");
  }
}

std::uint64_t QueueModel::add_consumer(const ConsumerSpec& spec, MonotonicMs now) {
  last_used_ = now;
  Consumer consumer;
  consumer.id = ++last_consumer_;
  consumer.no_ack = spec.no_ack;
  consumer.exclusive = spec.exclusive;
  consumer.prefetch = spec.prefetch;
  consumer.priority = spec.priority;
  if (spec.grants_credit) consumer.granted = 0;
  consumers_.push_back(consumer);
  refresh_consumers();
  return consumer.id;
}

void QueueModel::remove_consumer(std::uint64_t id, MonotonicMs now) {
  std::erase_if(consumers_, [id](const Consumer& consumer) { return consumer.id == id; });
  refresh_consumers();
  last_used_ = now;
  if (options_.auto_delete && consumers_.empty()) said_.push_back("unused");
}

void QueueModel::pause(std::uint64_t id, bool paused) {
  for (Consumer& consumer : consumers_) {
    if (consumer.id == id) consumer.paused = paused;
  }
  refresh_consumers();
}

void QueueModel::grant(std::uint64_t id, std::uint64_t total) {
  for (Consumer& consumer : consumers_) {
    if (consumer.id == id) consumer.granted = total;
  }
  refresh_consumers();
}

Supply QueueModel::supply_of(const Consumer& consumer) const {
  const bool stands_by =
      options_.settings.single_active_consumer && consumer.id != consumers_.front().id;
  if (settings_.paused || stands_by) return {};
  return {ready_.size(), !ready_.empty() && consumer.delivered < consumer.granted.value_or(0)};
}

bool QueueModel::pump(MonotonicMs now, std::size_t budget) {
  expire(now);
  for (std::size_t made = 0; !ready_.empty() && anybody_waits(); ++made) {
    if (made == budget) return true;
    Consumer* consumer = next_consumer();
    deliver(*consumer, take_ready(first()));
  }
  return false;
}

std::optional<QueueModel::Message> QueueModel::get(bool no_ack, MonotonicMs now) {
  last_used_ = now;
  expire(now);
  if (ready_.empty() || settings_.paused) return std::nullopt;
  Message message = take_ready(first());
  message.consumer = 0;
  if (no_ack) {
    gone(message, nullptr);
  } else {
    unacked_.push_back(message);
  }
  return message;
}

void QueueModel::ack(std::uint64_t seq) {
  if (const auto message = take_unacked(seq)) gone(*message, nullptr);
}

void QueueModel::reject(std::uint64_t seq) {
  if (const auto message = take_unacked(seq)) gone(*message, "rejected");
}

void QueueModel::requeue(const std::vector<std::uint64_t>& seqs, ReturnKind kind) {
  for (std::uint64_t seq : seqs) {
    auto message = take_unacked(seq);
    if (!message) continue;
    message->redelivered = true;
    if (kind == ReturnKind::kUnprocessed ||
        (kind == ReturnKind::kReturned && settings_.counts_only_failures)) {
      ready_.push_back(*message);
      continue;
    }
    ++message->count;
    const std::int64_t limit = settings_.delivery_limit.value_or(-1);
    if (limit >= 0 && message->count > limit) {
      gone(*message, "delivery-limit");
    } else {
      ready_.push_back(*message);
    }
  }
  drop_heads();
}

void QueueModel::undeliver(std::uint64_t seq) {
  if (const auto message = take_unacked(seq)) ready_.push_back(*message);
}

bool QueueModel::any_dead_waits() const {
  return std::any_of(dead_.begin(), dead_.end(), [](const Dead& dead) { return dead.waits; });
}

void QueueModel::moved(std::uint64_t seq, MonotonicMs now) {
  for (std::size_t i = 0; i < dead_.size(); ++i) {
    if (dead_[i].message.seq != seq) continue;
    gone(dead_[i].message, nullptr);
    dead_.erase(dead_.begin() + static_cast<std::ptrdiff_t>(i));
    if (any_dead_waits()) retry_at_ = std::min(retry_at_, now + 1);
    return;
  }
}

void QueueModel::failed(std::uint64_t seq, MonotonicMs now) {
  for (Dead& dead : dead_) {
    if (dead.message.seq != seq || dead.waits) continue;
    if (!settings_.keeps_dead_letters()) return moved(seq, now);
    dead.waits = true;
    retry_at_ = std::min(retry_at_, now + 1000);
    return;
  }
}

void QueueModel::retry(MonotonicMs now) {
  if (retry_at_ > now) return;
  retry_at_ = kNever;
  std::sort(dead_.begin(), dead_.end(),
            [](const Dead& a, const Dead& b) { return a.message.seq < b.message.seq; });
  for (Dead& dead : dead_) {
    if (!dead.waits) continue;
    dead.waits = false;
    said_.push_back("dead " + numbered(dead.message.seq) + " " + dead.message.reason + " kept");
  }
}

std::uint64_t QueueModel::purge() {
  const std::uint64_t count = ready_.size();
  while (!ready_.empty()) gone(take_ready(first()), nullptr);
  return count;
}

std::uint64_t QueueModel::clear_for_deletion() {
  for (const Consumer& consumer : consumers_) {
    said_.push_back("cancel " + std::to_string(consumer.id));
  }
  consumers_.clear();
  for (const Message& message : unacked_) gone(message, nullptr);
  unacked_.clear();
  for (const Dead& dead : dead_) gone(dead.message, nullptr);
  dead_.clear();
  retry_at_ = kNever;
  return purge();
}

void QueueModel::apply_settings(const config::QueueSettings& settings, MonotonicMs now) {
  if (settings.expires_ms != settings_.expires_ms) last_used_ = now;
  settings_ = settings;
  refresh_consumers();
  for (Message& message : ready_) message.expires_at = expiry(message);
  for (Message& message : unacked_) message.expires_at = expiry(message);
  expire(now);
  drop_heads();
  if (any_dead_waits()) retry_at_ = now;
  retry(now);
}

void QueueModel::on_timer(MonotonicMs now) {
  expire(now);
  retry(now);
  if (!settings_.expires_ms || !consumers_.empty()) return;
  if (last_used_ + *settings_.expires_ms > now) return;
  said_.push_back("expired");
  last_used_ = now;
}

std::optional<MonotonicMs> QueueModel::deadline() const {
  MonotonicMs at = retry_at_;
  for (const Message& message : ready_) at = std::min(at, message.expires_at);
  if (settings_.expires_ms && consumers_.empty()) {
    at = std::min(at, last_used_ + *settings_.expires_ms);
  }
  return at == kNever ? std::nullopt : std::optional(at);
}

QueueCounts QueueModel::counts() const {
  QueueCounts counts{ready_.size(), unacked_.size(), consumers_.size(), 0, 0};
  for (const Message& message : ready_) counts.ready_bytes += message.size;
  for (const Message& message : unacked_) counts.unacked_bytes += message.size;
  counts.dead = dead_.size();
  return counts;
}

bool QueueModel::has_exclusive_consumer() const {
  return std::any_of(consumers_.begin(), consumers_.end(),
                     [](const Consumer& consumer) { return consumer.exclusive; });
}

std::vector<std::string> QueueModel::take_said() {
  return std::exchange(said_, {});
}

}  // namespace leveret::queue::test
