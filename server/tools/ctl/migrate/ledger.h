#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/tools/ctl/migrate/balance.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// The balances of all queues from which messages were moved, in this run or an earlier one. Each is
// stored in Leveret as a global parameter. Functions throw Outage or Failure.
class Ledger {
 public:
  // The arguments must outlive this object.
  Ledger(const OldBroker& from, const NewBroker& to) : old_(from), new_(to) {}

  void load();
  bool is_loaded() const { return is_loaded_; }
  const std::map<QueueName, Balance>& all() const { return balances_; }
  Balance* find(const QueueName& id);
  // Creates the balance if necessary.
  Balance& at(const QueueName& id) { return balances_[id]; }
  // Calls Balance::observe(). `original` and `copy` are null if their broker lacks the queue.
  void observe(const QueueName& id, const QueueFacts* original, const QueueFacts* copy,
               std::optional<std::int64_t> forwarded);
  void save(const QueueName& id);
  // Saves the balances whose figures have changed.
  void save_changes();

  // Of all balances.
  std::int64_t moved() const;
  // The lines of a table. `left`: the messages that each queue of the old broker still has.
  std::vector<std::string> table(std::map<QueueName, std::int64_t> left) const;
  // A sentence for each queue with missing messages.
  std::vector<std::string> losses() const;

 private:
  const OldBroker& old_;
  const NewBroker& new_;
  std::map<QueueName, Balance> balances_, saved_;
  bool is_loaded_ = false;
};

}  // namespace leveret::ctl::migration
