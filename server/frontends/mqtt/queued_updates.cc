#include "server/frontends/mqtt/queued_updates.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

std::size_t hash_of_image(const queue::Message& message) {
  const std::hash<std::string_view> hash;
  return 31 * hash(message.before_body()) + hash(message.body());
}

std::string QueuedUpdates::updated_topic(const queue::Message& message) const {
  const Envelope envelope = envelope_of(message);
  if (!envelope.retain) return {};
  if (!envelope.topic.empty()) return std::string(envelope.topic);
  std::string scratch;
  return std::string(connection_.agreed().style.to_topic(message.routing_key(), &scratch));
}

void QueuedUpdates::note_admitted(const Delivery& delivery) {
  ++admitted_count_;
  last_admitted_ = delivery.seq;
  if (topics_.empty() || delivery.is_settled) return;
  const auto known = topics_.find(updated_topic(*delivery.message));
  if (known != topics_.end()) known->second.last_sent = hash_of_image(*delivery.message);
}

bool QueuedUpdates::was_sent_last(const RetainedMessage& retained) const {
  const auto known = topics_.find(retained.topic);
  return known != topics_.end() && known->second.last_sent == hash_of_image(*retained.message);
}

std::uint64_t QueuedUpdates::waiting_count() const {
  std::uint64_t count = connection_.subscriptions().session_queue().counts().ready;
  const queue::Ring<Delivery>& waiting = connection_.outbound().waiting();
  for (std::size_t i = 0; i < waiting.size(); ++i) count += waiting[i].group == 0 ? 1U : 0U;
  return count;
}

std::uint64_t QueuedUpdates::loss_mark() const {
  return connection_.subscriptions().session_queue().last_seq().value - waiting_count() -
         admitted_count_;
}

std::optional<MessageSeq> QueuedUpdates::find_last(const std::string& topic, bool suspects_pages) {
  scan_new_messages();
  MessageSeq last = suspects_pages ? last_unseen_ : MessageSeq();
  if (const auto known = topics_.find(topic); known != topics_.end())
    last = std::max(last, known->second.last_queued);
  return last > last_admitted_ ? std::optional(last) : std::nullopt;
}

void QueuedUpdates::scan_new_messages() {
  const SessionQueue session = connection_.subscriptions().session_queue();
  const MessageSeq after = std::max(last_scanned_, last_admitted_);
  last_scanned_ = session.last_seq();
  if (after == last_scanned_) return;
  std::uint64_t seen = 0;
  const auto note = [&](MessageSeq seq, const queue::Message& message) {
    ++seen;
    if (const std::string topic = updated_topic(message); !topic.empty())
      topics_[topic].last_queued = seq;
  };
  const queue::Ring<Delivery>& waiting = connection_.outbound().waiting();
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    if (waiting[i].group == 0 && waiting[i].seq > after) note(waiting[i].seq, *waiting[i].message);
  }
  for (const queue::Entry& entry : session.ready_after(after)) note(entry.seq, *entry.message);
  if (seen < std::min(waiting_count(), last_scanned_.value - after.value))
    last_unseen_ = last_scanned_;
}

}  // namespace leveret::server::mqtt
