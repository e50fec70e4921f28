#pragma once

#include <cstddef>
#include <cstdint>

#include "server/core/clients/connection.h"

namespace leveret::server {

// The memory of one open transaction, in any protocol. A transaction cannot be paged out, and a
// memory alarm blocks its client before the commit. So all transactions of the broker share one
// budget below the watermark.
//
// Used on the connection's loop. The connection must outlive it.
class TransactionCharge {
 public:
  explicit TransactionCharge(Connection& connection) : connection_(connection) {}
  TransactionCharge(const TransactionCharge&) = delete;
  TransactionCharge& operator=(const TransactionCharge&) = delete;
  ~TransactionCharge() { release(); }

  // Charges `bytes`, and the entries that the commit will add to so many queues. After an error
  // the caller must discard the transaction.
  ErrorResult add(std::uint64_t bytes, std::size_t queues = 0);
  void release();

 private:
  Connection& connection_;
  std::uint64_t bytes_ = 0;
  std::uint64_t first_bytes_ = 0;
};

}  // namespace leveret::server
