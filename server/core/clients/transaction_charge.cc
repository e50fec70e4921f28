#include "server/core/clients/transaction_charge.h"

#include <string>
#include <utility>

#include "config/model/refusals.h"

namespace leveret::server {

ErrorResult TransactionCharge::add(std::uint64_t bytes, std::size_t queues) {
  // The entry, the spare capacity of its queue, and its way to another loop.
  constexpr std::uint64_t kBytesPerQueue = 128;
  constexpr std::uint64_t kSmallBytes = 256 * 1024;
  const std::uint64_t added = bytes + queues * kBytesPerQueue;
  if (bytes_ == 0) first_bytes_ = added;
  bytes_ += added;
  TransactionShare& share = connection_.transaction_memory();
  share.set(share.bytes() + added);

  const std::uint64_t budget =
      connections_of(connection_.loop()).settings()->memory.delivery_budget;
  const std::uint64_t total = TransactionShare::total();
  if (total <= budget) return std::nullopt;
  // A client that takes the complete budget must not stop the small transactions of the others.
  const std::uint64_t reserve = budget / 8;
  if (share.bytes() <= kSmallBytes && total - budget <= reserve) return std::nullopt;
  // A single message may exceed the budget, because its client cannot commit any sooner.
  if (bytes_ - first_bytes_ <= kSmallBytes && total - bytes_ <= reserve) return std::nullopt;
  return config::precondition_error((bytes_ > budget
                                         ? "transaction takes more than "
                                         : "the open transactions of all clients take more than ") +
                                    std::to_string(budget >> 20) +
                                    " MiB of memory; commit more often, or raise memory_watermark");
}

void TransactionCharge::release() {
  TransactionShare& share = connection_.transaction_memory();
  share.set(share.bytes() - std::exchange(bytes_, 0));
}

}  // namespace leveret::server
