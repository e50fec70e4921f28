#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "server/core/clients/consume/ack_timeouts.h"

namespace leveret::server::amqp10 {

class Session;

// The deliveries of a session that were requeued after the consumer timeout, and that the client
// has not settled yet. Their link pauses while the client works through them, because new
// deliveries would only become overdue behind them.
//
// Lifetime: a member of its session, and used on that loop.
class OverdueDeliveries {
 public:
  explicit OverdueDeliveries(Session& session) : session_(session) {}

  bool empty() const { return consumer_of_.empty(); }
  // Requeues all overdue deliveries of the consumer that has this one.
  void requeue(const OverdueDelivery& oldest);
  // Pauses the consumer until `last_tag` is settled or the transaction ends. Returns false if it
  // was paused already.
  bool pause(const OverdueDelivery& oldest, std::uint64_t last_tag);
  void on_transaction_ended(std::uint64_t transaction);
  // The client has sent an outcome for these tags. Returns whether any of them was overdue.
  bool settle(std::uint64_t first_tag, std::uint64_t last_tag);
  // Resumes the links whose client has settled none of them for another timeout.
  void on_tick();

 private:
  struct Paused {
    std::uint64_t last_tag = 0;
    MonotonicMs timeout_ms = 0;
    MonotonicMs since = 0;
    std::uint64_t transaction = 0;
  };

  void set_paused(ConsumerKey key, bool paused) const;

  Session& session_;
  std::map<std::uint64_t, ConsumerKey> consumer_of_;  // by tag
  std::map<ConsumerKey, Paused> paused_;
};

}  // namespace leveret::server::amqp10
