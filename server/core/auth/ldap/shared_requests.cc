#include "server/core/auth/ldap/shared_requests.h"

#include <utility>

namespace leveret::server {

LdapAnswer SharedLdapRequests::await(const Terms& terms, const Requester& requester,
                                     std::function<LdapAnswer()> job) {
  using std::chrono::steady_clock;
  constexpr std::size_t kRequestsMax = 1024;
  constexpr std::chrono::milliseconds kPollInterval(50);
  const WaitLimit::Place place(waiters_, terms.user);
  const steady_clock::time_point until = steady_clock::now() + terms.patience;
  Lock lock(mutex_);
  if (running_.size() >= kRequestsMax && !running_.contains(terms.key))
    throw LoginBusy("too many requests are queued for the LDAP directory", true);
  std::shared_ptr<Request>& slot = running_[terms.key];
  if (!slot) {
    slot = std::make_shared<Request>();
    workers_.post(
        [this, key = terms.key, request = slot, job = std::move(job)] { run(key, *request, job); });
  }
  const std::shared_ptr<Request> request = slot;
  ++request->waiters;
  while (!request->answer && steady_clock::now() < until && !place.must_stop() &&
         !(requester.has_left && requester.has_left()))
    answered_.wait_for(lock.native(), kPollInterval);
  --request->waiters;
  return request->answer.value_or(LdapAnswer{nullptr, "no answer in time", true});
}

void SharedLdapRequests::run(const std::string& key, Request& request,
                             const std::function<LdapAnswer()>& job) {
  Lock lock(mutex_);
  // While the directory hangs, the queue must not fill with requests that nobody wants any more.
  const bool is_wanted =
      request.waiters > 0 ||
      std::chrono::steady_clock::now() - request.posted_at < std::chrono::seconds(1);
  LdapAnswer answer;
  if (is_wanted) {
    lock.unlock();
    try {
      answer = job();
    } catch (const std::exception& error) {
      answer = {nullptr, error.what(), true};
    }
    lock.lock();
  }
  request.answer = std::move(answer);
  running_.erase(key);
  answered_.notify_all();
}

}  // namespace leveret::server
