#include "server/links/transfer/rights_watch.h"

#include <exception>
#include <utility>

namespace leveret::server {

void RightsWatch::note_change() {
  // A link that has messages checks before it publishes. The others share a step for many changes.
  if (!changed_.exchange(true)) context_.waker.wake(std::chrono::milliseconds(200));
}

void RightsWatch::Check::run(const std::vector<ShovelRights>& makers,
                             const config::ShovelSettings& settings) {
  for (const ShovelRights& rights : makers) {
    try {
      granted += rights.check(settings);
    } catch (const AuthUnavailable& outage) {
      refusal = outage.what();
      is_unanswered = true;
    } catch (const std::exception& error) {
      refusal = error.what();
      is_unanswered = false;
      break;
    }
  }
  done = true;
}

void RightsWatch::begin_check() {
  std::vector<ShovelRights> rights{context_.rights()};
  if (context_.second_parameter)
    rights.emplace_back(*context_.second_parameter, *context_.services.users.get());
  asks_auth_service_ = rights.front().asks_auth_service() || rights.back().asks_auth_service();
  may_expire_ = rights.front().may_expire() || rights.back().may_expire();
  running_ = std::make_shared<Check>();
  if (!asks_auth_service_) return running_->run(rights, context_.settings);
  context_.services.link_loops.workers().post(
      [check = running_, rights, settings = context_.settings, waker = context_.waker] {
        check->run(rights, settings);
        waker.wake();
      });
}

bool RightsWatch::review() {
  const bool changed = changed_ && changed_.exchange(false);
  // The auth service announces no changes, and is not asked again for each change of this broker.
  if (!running_ && (LinkClock::now() >= check_at_ || (changed && !asks_auth_service_)))
    begin_check();
  if (!running_ || !running_->done) return false;
  // An outage of the auth service does not stop a running link.
  if (running_->is_unanswered && last_) running_ = last_;
  const bool must_close =
      allows() && (!running_->refusal.empty() || running_->granted != last_->granted);
  last_ = std::exchange(running_, nullptr);
  check_at_ = LinkClock::now() + std::chrono::seconds(asks_auth_service_ ? 10 : 1);
  if (!asks_auth_service_ && !may_expire_) check_at_ = LinkTime::max();
  return must_close;
}

}  // namespace leveret::server
