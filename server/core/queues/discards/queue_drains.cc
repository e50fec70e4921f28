#include "server/core/queues/discards/queue_drains.h"

#include <algorithm>
#include <cstddef>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {

bool QueueDrains::can_keep(const QueueHost& host) const {
  loop_.assert_home();
  return keeper_.has_room(routes_of(loop_).find(host.identity().vhost).get(), 0);
}

bool QueueDrains::start(QueueHost& host, DiscardReason reason, const std::string& user, Then then) {
  loop_.assert_home();
  // A fast publisher must not hold up a deletion for ever.
  constexpr int kExtraRounds = 2;
  if (!can_keep(host)) return false;
  Drain drain{host.id(), host.core().begin_purge(reason), user, std::move(then)};
  host.count_drain(1);
  // The newer messages would evict these at once.
  skip_pages(host, &drain.purge, keeper_.max_bytes());
  if (reason == DiscardReason::kQueueDeleted) {
    drain.rounds_left = kExtraRounds;
    EffectsLease effects(loop_);
    drain.purge.drop_unsettled(effects.get());
    execute_for(user, host, *effects);
  }
  if (const auto running = std::ranges::find(drains_, host.id(), &Drain::queue);
      running != drains_.end()) {
    running->successors.push_back(std::move(drain));
  } else if (advance(drain, host)) {
    // A short queue is empty before any other request is handled.
    finish(drain, &host);
  } else {
    drains_.push_back(std::move(drain));
  }
  return true;
}

void QueueDrains::take_rest(QueueHost& host, const std::string& user) {
  loop_.assert_home();
  constexpr MonotonicMs kRememberedMs = 30'000;
  if (!can_keep(host)) return keeper_.count_not_kept(host.counts().ready);
  queue::Purge rest = host.core().begin_purge(DiscardReason::kQueueDeleted);
  skip_pages(host, &rest, 0);
  EffectsLease effects(loop_);
  rest.drop_unsettled(effects.get());
  rest.drop_some(UINT64_MAX, effects.get());
  execute_for(user, host, *effects);
  DiscardLabel label = label_of(host, {rest.reason()});
  label.user = user;
  removed_[host.id()] = {host.identity().vhost, std::move(label)};
  loop_.call_at(loop_.now() + kRememberedMs, [this, id = host.id()](Loop&) { removed_.erase(id); });
}

void QueueDrains::add_late(const QueueId& queue, const queue::MessageRef& message) {
  loop_.assert_home();
  if (const auto at = removed_.find(queue); at != removed_.end())
    keeper_.add(at->second.first, at->second.second, message);
}

void QueueDrains::execute_for(const std::string& user, QueueHost& host, queue::Effects& effects) {
  loop_.assert_home();
  user_ = user;
  host.execute(effects);
  user_.clear();
}

void QueueDrains::skip_pages(QueueHost& host, queue::Purge* purge, std::uint64_t spared_bytes) {
  const std::uint64_t before = purge->count();
  EffectsLease effects(loop_);
  purge->drop_pages(spared_bytes, effects.get());
  host.execute(*effects);
  keeper_.count_not_kept(purge->count() - before);
}

// The client has asked for these messages to go, so it waits only briefly for a chance to keep
// them.
void QueueDrains::skip_unreadable(Drain& drain, QueueHost& host) {
  constexpr MonotonicMs kPatienceMs = 2000;
  const auto pages = queues_of(loop_).read_errors().pages_of(host);
  if (pages.empty()) return;
  drain.gives_up_at = std::min(drain.gives_up_at, loop_.now() + kPatienceMs);
  if (loop_.now() < drain.gives_up_at) return;
  const std::uint64_t before = drain.purge.count();
  EffectsLease effects(loop_);
  for (const queue::PageNumber page : pages) drain.purge.drop_unreadable(page, effects.get());
  host.execute(*effects);
  keeper_.count_not_kept(drain.purge.count() - before);
  has_work_ |= drain.purge.count() > before;
}

void QueueDrains::proceed() {
  loop_.assert_home();
  has_work_ = false;
  // A shutdown or a change of leader must not wait for a long purge.
  if (loop_.loops().stopping()) return;
  std::size_t left = drains_.size();
  for (; left > 0 && !keeper_.is_congested(); --left) {
    Drain& drain = drains_.front();
    QueueHost* host = queues_of(loop_).find(drain.queue);
    if (host == nullptr || advance(drain, *host)) {
      finish(drain, host);
      if (!drain.successors.empty()) {
        drains_.splice(drains_.end(), drain.successors, drain.successors.begin());
        drains_.back().successors = std::move(drain.successors);
        has_work_ = true;
      }
      drains_.pop_front();
    } else {
      drains_.splice(drains_.end(), drains_, drains_.begin());
    }
  }
  has_work_ |= left > 0;
}

bool QueueDrains::is_due() const {
  loop_.assert_home();
  return has_work_ && !keeper_.is_congested();
}

bool QueueDrains::advance(Drain& drain, QueueHost& host) {
  using enum queue::Purge::State;
  constexpr std::uint64_t kDrainStepBytes = std::uint64_t{512} * 1024;
  EffectsLease effects(loop_);
  const auto state = drain.purge.drop_some(kDrainStepBytes, effects.get());
  execute_for(drain.user, host, *effects);
  if (state == kFinished) {
    if (drain.rounds_left-- == 0 || host.counts().ready == 0) return true;
    drain.purge.extend();
  }
  if (state == kAwaitsPage) skip_unreadable(drain, host);
  has_work_ |= state != kAwaitsPage;
  return false;
}

void QueueDrains::finish(const Drain& drain, QueueHost* host) {
  const auto answer = [then = drain.then, count = drain.purge.count()] { then(count); };
  if (host != nullptr) host->count_drain(-1);
  // A deletion may be what frees a full disk.
  if (host == nullptr || (drain.purge.reason() != DiscardReason::kPurged && store_is_full(loop_)))
    return answer();
  queues_of(loop_).dead_letters().when_gone(host->store_key(), answer);
}

}  // namespace leveret::server
