#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "server/core/queues/home_queues.h"
#include "tests/sim/ledger.h"

namespace leveret::sim {

// Writes into the ledger what the queues of one loop do, and when the journal has it.
class Bookkeeper final : public server::QueueWatcher {
 public:
  Bookkeeper(queue::store::QueueStore& store, Ledger& ledger) : store_(store), ledger_(ledger) {}

  void offered(server::QueueHost& host, const queue::Message& message) override;
  void carries_out(server::QueueHost& host, const queue::Effect& effect) override;

  // The store of this loop was told something about the copy.
  void note(Note::Kind kind, QueueName queue, const Copy& copy, std::uint32_t count = 0);
  // A message is given out: it must be the one that is due.
  void delivered(server::QueueHost& host, const queue::Effect& delivery);
  // Dead letters whose records have been made may be gone from their queues from now on.
  void note_moves();
  // The store has written all that does not wait for another loop.
  void written(queue::store::JournalPosition position);

 private:
  void appended(const server::QueueHost& host, const queue::Effect& effect);
  void settled(QueueName queue, const queue::Effect& effect);
  void died(QueueName queue, const queue::Effect& effect);

  queue::store::QueueStore& store_;
  Ledger& ledger_;
  std::vector<std::pair<Note, queue::store::QueueSeq>> unwritten_;
  std::vector<std::pair<QueueName, Id>> moving_;
};

}  // namespace leveret::sim
