#include "server/core/queues/delivery/stop_hold.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "server/core/queues/queue_host.h"
#include "server/core/queues/stream_host.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kStopReviewMs = 10;

struct StopMargins {
  // A message that arrives during the stop is withheld only if it lasts this long.
  MonotonicMs arrival_ms;
  // The same for an older one, which an immediate stop would not have delivered either.
  MonotonicMs backlog_ms;
  // Withheld messages may take this much of the room that a length limit has left. The rest is for
  // publishers that reconnect before the consumers do.
  std::uint64_t room_percent;
};

StopMargins margins_for(const StopTerms& terms) {
  constexpr StopMargins kRestart{300'000, 10'000, 25};
  constexpr StopMargins kHandover{30'000, 10'000, 25};
  constexpr StopMargins kFinal{8000, 1000, 75};
  if (terms.is_final) return kFinal;
  return terms.handover_bytes == 0 ? kRestart : kHandover;
}

bool fits_share_of_room(std::optional<std::int64_t> limit, std::uint64_t at_start,
                        std::uint64_t now, std::uint64_t percent) {
  if (!limit || now <= at_start) return true;
  const auto most = static_cast<std::uint64_t>(*limit);
  return now <= most && (now - at_start) * 100 / percent <= most - at_start;
}

}  // namespace

StopHold::StopHold(Loop& loop, QueueHost& host)
    : loop_(loop), host_(host), timer_(loop, [this] { on_timer(); }) {}

void StopHold::begin(const StopTerms& terms) {
  terms_ = terms;
  asked_at_ = loop_.now();
  if (!std::exchange(is_active_, true)) {
    const queue::QueueCounts counts = host_.counts();
    ready_at_start_ = {counts.ready, counts.ready_bytes};
    backlog_bytes_at_start_ = host_.backlog_bytes();
    arrivals_ = {};
    timer_.run_by(loop_.now() + kStopReviewMs);
  }
  review();
}

void StopHold::add(ConsumerId id, const StopTerms& terms) {
  loop_.assert_home();
  begin(terms);
  consumers_.insert(id);
  if (withholds_) host_.pause(id, kPausedByStop);
}

void StopHold::remove(ConsumerId id) {
  loop_.assert_home();
  if (consumers_.erase(id) > 0) host_.resume(id, kPausedByStop);
}

bool StopHold::withholds_get(const StopTerms& terms) {
  loop_.assert_home();
  begin(terms);
  return withholds_ && host_.counts().ready > 0;
}

void StopHold::before_publish(const queue::Message& message) {
  loop_.assert_home();
  if (!is_active_) return;
  arrivals_.first_expiry =
      std::min(arrivals_.first_expiry, queue::expiry(host_.settings(), message, loop_.now()));
  arrivals_.bytes += queue::memory_of(message);
  arrivals_.has_transient |= !host_.core().stores(message);
  // A link or a client of another node may be ready for the message.
  if (!withholds_ || host_.core().consumers().any_ready() || can_wait({1, message.body_size()}))
    return;
  set_withholding(false);
  // The new message must find the queue as it would be without the hold.
  constexpr std::size_t kDeliveriesMax = 1024;
  if (host_.stream() == nullptr) host_.pump_core(kDeliveriesMax);
}

void StopHold::on_timer() {
  // A client may work on a job between two gets.
  constexpr MonotonicMs kUnusedMs = 5000;
  is_active_ = !consumers_.empty() || loop_.now() - asked_at_ < kUnusedMs;
  if (!is_active_) return;
  review();
  timer_.run_by(loop_.now() + kStopReviewMs);
}

void StopHold::review() {
  if (host_.counts().ready == 0) arrivals_ = {};
  set_withholding(can_wait({}));
}

void StopHold::set_withholding(bool withholds) {
  if (std::exchange(withholds_, withholds) == withholds) return;
  for (const ConsumerId id : consumers_)
    withholds ? host_.pause(id, kPausedByStop) : host_.resume(id, kPausedByStop);
}

bool StopHold::can_wait(Size more) const {
  const QueueIdentity& identity = host_.identity();
  if (identity.store_id == 0 || (identity.auto_delete && !terms_.stops_broker)) return false;
  const StopMargins margins = margins_for(terms_);
  if (StreamHost* stream = host_.stream()) {
    const config::QueueSettings& retention = stream->log().settings();
    return arrivals_.bytes == 0 || (retention.max_age_ms.value_or(INT64_MAX) > margins.arrival_ms &&
                                    fits_share_of_room(retention.max_length_bytes, 0,
                                                       arrivals_.bytes, margins.room_percent));
  }
  const config::QueueSettings& settings = host_.settings();
  const queue::QueueCounts counts = host_.counts();
  const queue::Entry* next = counts.ready == 0 ? nullptr : host_.core().front();
  return !expires_too_soon(next) && (!has_transient(next) || fits_handover(more.bytes)) &&
         fits_share_of_room(settings.max_length, ready_at_start_.count, counts.ready + more.count,
                            margins.room_percent) &&
         fits_share_of_room(settings.max_length_bytes, ready_at_start_.bytes,
                            counts.ready_bytes + more.bytes, margins.room_percent);
}

bool StopHold::expires_too_soon(const queue::Entry* next) const {
  const StopMargins margins = margins_for(terms_);
  return arrivals_.first_expiry <= loop_.now() + margins.arrival_ms ||
         (next != nullptr && next->expires_at <= loop_.now() + margins.backlog_ms) ||
         (arrivals_.bytes > 0 &&
          host_.settings().expires_ms.value_or(INT64_MAX) <= margins.arrival_ms);
}

bool StopHold::has_transient(const queue::Entry* next) const {
  if (arrivals_.has_transient) return true;
  // At the end, no stored job begins for the sake of an older message behind it.
  if (terms_.is_final && next != nullptr) return !next->appended;
  const queue::QueueCounts counts = host_.counts();
  return counts.ready > 0 &&
         counts.ready + counts.unacked + counts.dead > host_.statistics().persistent();
}

bool StopHold::fits_handover(std::uint64_t more_bytes) const {
  // All queues share the limit, so each may grow by only a small part of it.
  constexpr std::uint64_t kGrowingQueuesMax = 256;
  return host_.backlog_bytes() + more_bytes <
         std::min(terms_.handover_bytes / 2,
                  backlog_bytes_at_start_ + terms_.handover_bytes / kGrowingQueuesMax);
}

}  // namespace leveret::server
