#include <algorithm>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

// Settlements and settings changes of a queue.
namespace leveret::queue {
namespace {

// What the list of unacked messages may keep when there are few.
constexpr std::size_t kUnackedRoom = 4096;

}  // namespace

std::optional<MessageQueue::Unacked> MessageQueue::take_unacked(MessageSeq seq) {
  const auto at = unacked_.find(seq.value);
  if (at == unacked_.end()) return std::nullopt;
  Unacked unacked = std::move(at->second);
  unacked_.erase(at);
  // A consumer without a prefetch count may have had millions.
  const std::size_t room = unacked_.bucket_count();
  if (room > kUnackedRoom && unacked_.size() < room / 16) unacked_.rehash(unacked_.size() * 4);
  unacked_bytes_ -= unacked.entry.message->body_size();
  give_credit(unacked);
  return unacked;
}

void MessageQueue::give_credit(const Unacked& unacked) {
  if (unacked.consumer == ConsumerId{}) return;
  if (QueueConsumer* consumer = consumers_.find(unacked.consumer)) {
    --consumer->unacked;
    consumer->unacked_bytes -= memory_of(*unacked.entry.message);
    consumers_.update(*consumer);
  }
}

void MessageQueue::ack(MessageSeq seq, Effects* effects) {
  if (const auto unacked = take_unacked(seq)) discard(unacked->entry, std::nullopt, effects);
}

void MessageQueue::reject(MessageSeq seq, Effects* effects) {
  if (const auto unacked = take_unacked(seq)) {
    discard(unacked->entry, DeadLetterReason::kRejected, effects);
  }
}

void MessageQueue::requeue(std::span<const MessageSeq> seqs, Effects* effects) {
  for (MessageSeq seq : seqs) {
    auto unacked = take_unacked(seq);
    if (!unacked) continue;
    Entry entry = std::move(unacked->entry);
    entry.redelivered = true;
    ++entry.delivery_count;
    if (settings_.delivery_limit && *settings_.delivery_limit >= 0 &&
        entry.delivery_count > static_cast<std::uint64_t>(*settings_.delivery_limit)) {
      discard(entry, DeadLetterReason::kDeliveryLimit, effects);
      continue;
    }
    // Its count must survive, too.
    if (settings_.delivery_limit && entry.appended) append_again(entry, effects);
    add_deadline(entry);
    ready_.put_back(std::move(entry));
  }
  enforce_limits(effects);
}

void MessageQueue::undeliver(MessageSeq seq) {
  auto unacked = take_unacked(seq);
  if (!unacked) return;
  add_deadline(unacked->entry);
  ready_.put_back(std::move(unacked->entry));
}

void MessageQueue::apply_settings(const config::QueueSettings& settings, MonotonicMs now,
                                  Effects* effects) {
  const bool ttl_changed = settings.message_ttl_ms != settings_.message_ttl_ms;
  // As in RabbitMQ, a queue that was idle before has all of its new time.
  if (settings.expires_ms != settings_.expires_ms) last_used_ = now;
  settings_ = settings;
  apply_deduplication();
  if (ttl_changed) {
    deadlines_.clear();
    forget_soon();
    ready_.for_each([this](Entry& entry) {
      entry.expires_at = expiry(*entry.message, entry.published_at);
      if (entry.expires_at == kNever) return;
      deadlines_.add({entry.expires_at, entry.seq, entry.message->priority()});
    });
    for (auto& [seq, unacked] : unacked_) {
      unacked.entry.expires_at = expiry(*unacked.entry.message, unacked.entry.published_at);
    }
    pages_deadline_ = kNever;
    for (const auto& [number, page] : pages_) {
      pages_deadline_ = std::min(pages_deadline_, page_deadline(*page));
    }
  }
  expire(now, effects);
  enforce_limits(effects);
  if (dead_waiting_ > 0) retry_dead_at_ = now;
  retry_dead(now, effects);
}

void MessageQueue::apply_deduplication() {
  if (settings_.deduplicates == (deduplication_ != nullptr)) return;
  deduplication_.reset();
  if (!settings_.deduplicates) return;
  deduplication_ = std::make_unique<Deduplication>();
  ready_.for_each([this](const Entry& entry) { deduplication_->add(*entry.message, entry.seq); });
  for (const auto& [seq, unacked] : unacked_) {
    deduplication_->add(*unacked.entry.message, unacked.entry.seq);
  }
  for (const auto& [number, page] : pages_) {
    if (page->resident || page->run == nullptr) continue;
    for (const Entry& entry : alive_in_run(*page)) {
      deduplication_->add(*entry.message, entry.seq);
    }
  }
}

void MessageQueue::touch(MonotonicMs now) {
  last_used_ = now;
}

}  // namespace leveret::queue
