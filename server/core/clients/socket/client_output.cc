#include "server/core/clients/socket/client_output.h"

#include <algorithm>

namespace leveret::server {

Transport::Result ClientOutput::write(Transport& transport) {
  if (empty()) {
    constexpr std::size_t kIdleOutput = std::size_t{16} * 1024;
    // A fast consumer's buffer would grow again at once, and each doubling copies it.
    constexpr std::size_t kBusyFillings = 16;
    if (buffer().capacity() > std::max(kIdleOutput, recent_bytes_ / kBusyFillings)) release();
    return {};
  }
  if (is_lost_) [[unlikely]]
    return {0, Transport::Status::kLost};
  const std::size_t size_before = size();
  const std::string_view buffer_before = buffer().view();
  unsent_.end_run();
  const Transport::Result result = transport.write(queue_);
  unsent_.note_written(size_before - size(), buffer_before);
  replies_end_ -= std::min(replies_end_, size_before - size());
  recent_bytes_ += result.bytes;
  waits_for_socket_ = result.status == Transport::Status::kWait;
  return result;
}

void ClientOutput::lose() {
  is_lost_ = true;
  level_ = std::max(level_, Level::kFull);
}

void ClientOutput::account(std::uint64_t budget) {
  constexpr std::size_t kSmallLimit = std::size_t{16} * 1024;
  // A few replies behind a slow consumer's deliveries are no backlog.
  constexpr std::size_t kReplyBacklogMin = std::size_t{64} * 1024;
  reply_bytes_ = std::min({reply_bytes_, replies_end_, size()});
  reply_share_.set(reply_bytes_ >= kReplyBacklogMin ? reply_bytes_ : 0);
  unsent_.end_run();
  share_.set(empty() ? 0 : queue_.memory() + unsent_.memory());
  copy_share_.set(empty() ? 0 : buffer().capacity());
  limit_ = OutputShare::total() > budget ? std::min(usual_limit_, kSmallLimit) : usual_limit_;
}

void ClientOutput::review_limit() {
  if (size() > limit_ / 2) level_ = std::max(level_, Level::kFull);
}

ClientOutput::Drained ClientOutput::drained() {
  Drained free;
  free.requests = level_ == Level::kHoldsRequest && !replies_wait();
  if (free.requests) level_ = Level::kFull;
  if (size() > limit_ / 2 || is_lost_) return free;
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
