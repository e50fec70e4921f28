#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/shovel_settings.h"
#include "server/links/amqp_client/amqp_client.h"

namespace leveret::server {

// A message as the source delivered it.
struct ShovelMessage {
  std::string exchange, routing_key, properties, body;
  std::uint64_t delivery_tag = 0;  // 0: its source connection is gone
  std::int64_t offset = -1;        // in a stream; -1: none
};

// The messages that a shovel has taken and the destination has not confirmed. They are published
// again until it does, and are never given back to the source. Used by one thread.
class ShovelOutbox {
 public:
  // Gets a message that has left the outbox, and whether it was the oldest.
  using OnConfirm = std::function<void(const ShovelMessage&, bool was_oldest)>;

  // `settings` must outlive this object. `keeps_routing`: the destination has a fixed queue.
  ShovelOutbox(const config::ShovelSettings& settings, OnConfirm on_confirm,
               bool keeps_routing = false);

  // An empty outbox has room for a message of any size.
  bool has_room() const {
    return held_.size() < kMessagesMax && bytes_ - oversized_bytes_ < kBytesMax &&
           (oversized_bytes_ < kOversizedBytesMax || oversized_.size() == 1);
  }
  std::size_t size() const { return held_.size(); }
  // Those that are too large for the destination. They stay, and the others pass them.
  std::size_t oversized_count() const { return oversized_.size(); }
  // Those of them that the present source connection has delivered.
  std::size_t oversized_unacked() const;
  // Null if it is empty.
  const ShovelMessage* oldest() const { return held_.empty() ? nullptr : &held_.begin()->second; }
  // The caller overwrites every field of draft(), and then adds it. A draft reuses the memory of a
  // confirmed message until release_spares().
  ShovelMessage& draft();
  void add_draft();
  void release_spares();
  // Sets all delivery tags to 0.
  void forget_delivery_tags();
  void clear();

  // Adds the messages that are due to the destination's output. `stamp`: the entry for the header
  // x-shovelled. A message that does not fit the destination's frames is skipped, and stays.
  void publish(AmqpClient& destination, const std::string& stamp);
  // Takes a basic.ack, basic.nack or basic.return. Throws std::runtime_error for another method.
  void take_outcome(const AmqpClient::Event& event);
  // The next connection starts again with the oldest message.
  void forget_destination();
  // As forget_destination(), after the connection has failed. True: the failure names a size limit,
  // which the next connection observes.
  bool learn_from(std::string_view failure);

  bool awaits_outcomes() const { return !in_flight_.empty(); }
  // The destination queue was deleted, and all outcomes have arrived.
  bool needs_queue() const { return queue_is_gone_ && in_flight_.empty(); }
  // Why the destination does not take messages, or empty.
  std::string obstacle() const;

 private:
  using Time = std::chrono::steady_clock::time_point;
  using Route = std::pair<std::string, std::string>;  // exchange and routing key
  using Held = std::map<std::uint64_t, ShovelMessage>;
  struct InFlight {
    std::uint64_t tag = 0;  // the channel's publish sequence number
    Held::iterator held;
    bool returned = false;
  };

  static constexpr std::size_t kMessagesMax = 4096;
  static constexpr std::size_t kSpareBytesMax = 1024;
  static constexpr std::size_t kBytesMax = std::size_t{8} << 20;
  static constexpr std::chrono::milliseconds kRetryDelayMin{100};
  static constexpr std::chrono::milliseconds kRetryDelayMax{2000};
  // After a nack of another broker's exchange, each retry may give its other queues a duplicate.
  static constexpr std::chrono::milliseconds kDuplicatingRetryDelayMax{30'000};
  static constexpr std::size_t kOversizedBytesMax = std::size_t{128} << 20;

  // The result has views into the message and the settings.
  protocol::BasicPublish method_for(const ShovelMessage& message) const;
  bool may_publish();
  void start_over();
  void take_return(const protocol::BasicReturn& method, const std::string& body);
  void settle(std::uint64_t tag, bool multiple, bool accepted);
  void take_nack(const ShovelMessage& message);
  void schedule_retry(std::string reason, std::chrono::milliseconds delay_max = kRetryDelayMax);
  void set_aside(const Held::value_type& held);
  void forget_size_limits();

  const config::ShovelSettings& settings_;
  const bool keeps_routing_;
  const OnConfirm on_confirm_;
  std::vector<Held::node_type> spares_;  // the last one is the draft
  Held held_;                            // numbered in the order of their delivery
  std::uint64_t last_number_ = 0;
  std::size_t bytes_ = 0;

  std::vector<InFlight> in_flight_;  // ordered by tag
  std::uint64_t published_ = 0;
  std::uint64_t next_number_ = 0;  // older messages were published or passed over in this round
  // The most messages in flight. Each round starts with one, so that a destination that still
  // refuses gets a single message and the order is kept.
  std::size_t window_ = 1;
  Time waiting_since_;

  std::string refusal_;
  std::optional<Time> retry_at_;
  std::uint64_t round_ends_at_ = 0;  // the newest message when the retry was scheduled
  std::chrono::milliseconds retry_delay_ = kRetryDelayMin;
  bool paused_ = false;             // nothing is published before the retry
  std::set<Route> refused_routes_;  // these wait for the retry, while other routes go on
  bool queue_is_gone_ = false;
  std::set<std::uint64_t> oversized_;  // held messages that this destination cannot take
  std::size_t oversized_bytes_ = 0;
  std::size_t largest_sent_ = 0;  // body bytes
  // The destination's limit for a body. It may be raised, so it is tested again from time to time.
  std::optional<std::size_t> body_max_;
  Time test_body_max_at_;
  std::chrono::seconds body_max_lifetime_{5};
};

}  // namespace leveret::server
