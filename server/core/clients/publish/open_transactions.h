#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include <boost/intrusive/list.hpp>

#include "protocol/base/ids.h"
#include "server/core/control/requests.h"
#include "server/core/counters/client_memory.h"

namespace leveret::server {

class Connection;
class Loop;

// The memory of one transaction.
struct TransactionEntry
    : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  std::uint64_t bytes = 0;
  // Discards the transaction, and tells the client. If it is null, the connection is closed.
  std::function<void(const protocol::AmqpError&)> roll_back;
};

// The open transactions of one connection. A transaction cannot be paged out, and a memory alarm
// blocks its client before the commit. So all transactions of the broker share one budget.
//
// The largest holder pays: that is the largest transaction of the largest connection of the largest
// vhost. It is refused if it grows while the total exceeds the budget. The others may use a further
// eighth, and beyond that the largest holder is rolled back.
//
// Lifetime: owned by its connection, and used on that connection's loop.
class OpenTransactions {
 public:
  explicit OpenTransactions(Connection& connection);
  OpenTransactions(const OpenTransactions&) = delete;
  OpenTransactions& operator=(const OpenTransactions&) = delete;
  ~OpenTransactions();

  std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // After an error, the caller must discard the transaction.
  ErrorResult charge(TransactionEntry& entry, std::uint64_t bytes);
  void release(TransactionEntry& entry);
  // Does nothing unless this connection has been chosen as the largest holder.
  void roll_back_if_chosen();

  // For a memory alarm that lasts: applies the rule with a quarter of the budget.
  static void shrink_all(Loop& loop);

 private:
  struct Registry;

  // Returns true if `entry` of `asker` is refused. Both are null if nobody asks for memory.
  static bool enforce(Loop& loop, std::uint64_t budget, const OpenTransactions* asker,
                      const TransactionEntry* entry);
  bool is_largest(const TransactionEntry& entry) const;
  void set_bytes(std::uint64_t bytes);

  Connection& connection_;
  TransactionShare share_;
  boost::intrusive::list<TransactionEntry, boost::intrusive::constant_time_size<false>> entries_;

  // Other loops use the following members.
  const std::string vhost_;
  const ConnectionId id_;
  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> largest_message_{0};  // bytes, since the connection last had none
  // Its size when it was chosen; 0: it is not chosen. That memory counts as free from then on.
  std::atomic<std::uint64_t> chosen_at_{0};
  std::atomic<std::uint64_t> wanted_total_{0};
};

}  // namespace leveret::server
