#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

#include "server/core/retained/retained_message.h"
#include "server/frontends/mqtt/delivery.h"

namespace leveret::server::mqtt {

std::size_t hash_of_image(const queue::Message& message);

// Tells RetainedFeed which updates of retained values wait in the session's queue, and which of
// them the client has been sent. A message waits until Outbound admits it.
//
// Lifetime: a member of its feed.
class QueuedUpdates {
 public:
  explicit QueuedUpdates(MqttConnection& connection) : connection_(connection) {}

  // Must be called for each message of the session's queue.
  void note_admitted(const Delivery& delivery);
  // Makes was_sent_last() work for this topic from now on.
  void watch(const std::string& topic) { topics_.try_emplace(topic); }
  bool was_sent_last(const RetainedMessage& retained) const;

  // The following require that the session has a queue.

  std::uint64_t waiting_count() const;
  // A number that changes whenever the queue drops a message.
  std::uint64_t loss_mark() const;
  // The last waiting update of the topic, which the queue may have dropped since. With
  // `suspects_pages`, each message that is not in memory counts as such an update.
  std::optional<MessageSeq> find_last(const std::string& topic, bool suspects_pages);

 private:
  struct Topic {
    MessageSeq last_queued;
    std::optional<std::size_t> last_sent;  // see hash_of_image()
  };

  // Empty: the message was published without the retain flag.
  std::string updated_topic(const queue::Message& message) const;
  void scan_new_messages();

  MqttConnection& connection_;
  std::unordered_map<std::string, Topic> topics_;
  MessageSeq last_scanned_ = {};
  MessageSeq last_unseen_ = {};  // The scans have missed no message after this one.
  MessageSeq last_admitted_ = {};
  std::uint64_t admitted_count_ = 0;
};

}  // namespace leveret::server::mqtt
