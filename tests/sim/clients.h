#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "server/core/queues/queue_host.h"
#include "tests/sim/ledger.h"

namespace leveret::sim {

class Life;

// The clients that consume from one queue. They act in a turn of its loop, unless they name
// another.
class Clients final : public server::Receiver {
 public:
  Clients(Life& life, QueueName name, server::QueueHost& host)
      : life_(life), name_(name), host_(host) {}

  QueueName name() const { return name_; }
  server::QueueHost& host() const { return host_; }

  // `loop`: the consumer's.
  void consume(std::size_t loop, bool no_ack, std::uint16_t prefetch, std::string_view rule = {});
  void cancel(std::size_t index);
  std::size_t consumers() const { return consumers_.size(); }
  Taken deliver(const queue::Effect& delivery) override;
  void get(bool no_ack);
  void settle(server::SettleKind kind, const std::vector<std::uint64_t>& seqs);
  // The settlement is written by that loop, and again by the queue's when that hears of it.
  void ack_elsewhere(std::size_t loop, std::uint64_t seq);
  void purge();

  // What they have not settled, in order of arrival.
  std::vector<std::uint64_t> held() const { return held_; }
  void now_held(std::uint64_t seq) { held_.push_back(seq); }
  // Throws unless the counts of the queue and of the ledger agree.
  void check_counts();

 private:
  Life& life_;
  const QueueName name_;
  server::QueueHost& host_;
  std::vector<ConsumerId> consumers_;
  std::vector<std::uint64_t> held_;
};

}  // namespace leveret::sim
