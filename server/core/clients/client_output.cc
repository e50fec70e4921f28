#include "server/core/clients/client_output.h"

#include <algorithm>

namespace leveret::server {

Transport::Result ClientOutput::write(Transport& transport) {
  if (empty()) {
    constexpr std::size_t kIdleOutput = std::size_t{16} * 1024;
    if (buffer().capacity() > kIdleOutput) queue_.release();
    return {};
  }
  const Transport::Result result = transport.write(queue_);
  waits_for_socket_ = result.status == Transport::Status::kWait;
  return result;
}

void ClientOutput::review_limit() {
  if (size() > limit_ / 2) level_ = std::max(level_, Level::kFull);
}

ClientOutput::Drained ClientOutput::drained() {
  Drained free;
  free.requests = level_ == Level::kHoldsRequest && !replies_wait();
  if (free.requests) level_ = Level::kFull;
  if (size() > limit_ / 2) return free;
  unasked_ = 0;
  level_ = Level::kRoomy;
  free.consumers.swap(paused_);
  return free;
}

void ClientOutput::defer_credit(const CreditMail& credit) {
  if (deferred_credit_.empty() || deferred_credit_.back().consumer != credit.consumer ||
      deferred_credit_.back().queue != credit.queue) {
    return deferred_credit_.push_back(credit);
  }
  deferred_credit_.back().bytes += credit.bytes;
}

}  // namespace leveret::server
