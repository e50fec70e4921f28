#pragma once

#include <functional>
#include <list>
#include <set>
#include <string>
#include <string_view>

#include "protocol/mqtt/packets.h"

namespace leveret::server {
struct RetainedBatch;
}  // namespace leveret::server

namespace leveret::server::mqtt {

class MqttConnection;
class SessionQueue;

// Puts the retained messages that match new subscriptions into the session's queue. It reads the
// next batch only while that queue has room, so none of the messages is dropped.
//
// Lifetime: owned by the connection's Subscriptions while it has work.
class RetainedFeed {
 public:
  explicit RetainedFeed(MqttConnection& connection) : connection_(connection) {}

  // Replaces a search for the same filter that has not begun.
  void add(const std::string& filter, const protocol::mqtt::SubscriptionOptions& options);
  void remove(const std::string& filter);
  // Reads the next batch if that is due. False: all is done, and no callback is outstanding.
  bool go_on();
  // The client gets a new retained message. A batch that is being read may have an older one.
  void note_newer(std::string_view key) {
    if (is_reading_) newer_keys_.emplace(key);
  }

 private:
  struct Search {
    std::string filter;
    protocol::mqtt::SubscriptionOptions options;
    std::string cursor = {};
    bool is_started = false;
  };

  bool has_room(const SessionQueue& session) const;
  void on_found(const RetainedBatch& batch);

  MqttConnection& connection_;
  std::list<Search> searches_;
  std::set<std::string, std::less<>> newer_keys_;
  bool is_reading_ = false;
};

}  // namespace leveret::server::mqtt
