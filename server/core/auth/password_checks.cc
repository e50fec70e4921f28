#include "server/core/auth/password_checks.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/model/password.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "server/runtime/process/processors.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kRememberMs = 600'000;
constexpr MonotonicMs kAttemptCountsMs = 60'000;
constexpr MonotonicMs kDroppedCountsMs = 300'000;
constexpr std::size_t kAttemptsMax = 10'000;
constexpr std::size_t kHostsOfPasswordMax = 4096;

constexpr std::size_t kQueuedMax = 64;
constexpr std::size_t kFirstTriesOfHostMax = 48;
// The limit applies separately to each of the two lower ranks.
constexpr std::size_t kGuessesOfHostMax = 4;
// Limits the threads that wait for checks of the lower ranks, so that first tries can still wait.
constexpr std::size_t kGuessWaitersMax = 80;

constexpr const char* kQueueIsFull = "too many password checks are waiting";

std::string attempt_key(const std::string& host, const std::string& user) {
  return host + " " + user;
}

}  // namespace

// Workers have a lower priority than the event loops, so hashes mostly take idle CPU time.
PasswordChecks::PasswordChecks(const Clock& clock)
    : PasswordChecks(clock, std::clamp<std::size_t>(available_processors(), 2, 64)) {}

bool PasswordChecks::has_room_for(const std::string& host) {
  const Lock lock(mutex_);
  std::size_t all = 0;
  std::size_t of_host = 0;
  for (const std::shared_ptr<Check>& other : checks_) {
    if (other->state != Check::State::kQueued || other->rank != Rank::kFirstTry) continue;
    ++all;
    if (other->host == host) ++of_host;
  }
  return all < kQueuedMax && of_host < kFirstTriesOfHostMax;
}

PasswordChecks::Load PasswordChecks::load() {
  const Lock lock(mutex_);
  Load result{.parallel = parallel_};
  for (const Check* other : queued()) {
    if (other->rank == Rank::kFirstTry) ++result.waiting;
  }
  if (clock_.now_ms() - last_dropped_at_ < kDroppedCountsMs) result.dropped = dropped_;
  return result;
}

std::string PasswordChecks::key_of(const config::UserDefinition& user, std::string_view password) {
  if (pepper_.empty()) pepper_ = random_bytes(32);
  return sha256(pepper_ + sha256(password) + sha256(user.name) + user.password_hash);
}

bool PasswordChecks::has_tried_another(const std::string& attempt, const std::string& key) const {
  const auto at = attempts_.find(attempt);
  return at != attempts_.end() && at->second.key != key &&
         clock_.now_ms() - at->second.began_at < kAttemptCountsMs;
}

std::optional<bool> PasswordChecks::recall(const std::string& key, const std::string& host,
                                           const std::string& attempt) {
  const MonotonicMs now = clock_.now_ms();
  if (const auto wrong = wrong_until_.find(key); wrong != wrong_until_.end() && wrong->second > now)
    return false;
  const auto right = right_.find(key);
  if (right == right_.end() || right->second.until <= now) return std::nullopt;
  std::unordered_set<std::string>& hosts = right->second.hosts;
  // A host that is guessing gets no quick answer for the right password. Otherwise every quick
  // refusal would tell it that a guess is wrong, without the cost of a hash.
  if (!hosts.contains(host) && has_tried_another(attempt, key)) return std::nullopt;
  if (hosts.size() < kHostsOfPasswordMax) hosts.insert(host);
  right->second.until = now + kRememberMs;
  return true;
}

std::optional<bool> PasswordChecks::remembered(const config::UserDefinition& user,
                                               std::string_view password, const std::string& host) {
  const Lock lock(mutex_);
  return recall(key_of(user, password), host, attempt_key(host, user.name));
}

bool PasswordChecks::verify(const config::UserDefinition& user, std::string_view password,
                            const Requester& requester) {
  return check(user, password, requester, /*imitated=*/false);
}

void PasswordChecks::imitate(const std::string& name, std::string_view password,
                             const Requester& requester) {
  // No user has the empty name, which comes with tokens.
  if (name.empty()) return;
  const std::string no_hash = encode_base64(std::string(80, '\0'));
  check({name, no_hash, std::string(config::kPbkdf2), {}, {}}, password, requester,
        /*imitated=*/true);
}

bool PasswordChecks::check(const config::UserDefinition& user, std::string_view password,
                           const Requester& requester, bool imitated) {
  using State = Check::State;
  constexpr std::chrono::milliseconds kPollInterval(50);
  if (const auto result = remembered(user, password, requester.host)) return *result;
  if (requester.thread == Requester::Thread::kLoop) throw LoginBusy(kQueueIsFull, true);
  const WaitLimit::Place place(waiters_);
  Lock lock(mutex_);
  Check wanted{key_of(user, password), requester.host, attempt_key(requester.host, user.name)};
  // Another thread may have finished the same check meanwhile.
  if (const auto result = recall(wanted.key, wanted.host, wanted.attempt)) return *result;
  wanted.rank = imitated                                        ? Rank::kImitated
                : has_tried_another(wanted.attempt, wanted.key) ? Rank::kRepeated
                                                                : Rank::kFirstTry;
  const std::shared_ptr<Check> own = join(std::move(wanted));
  while (own->state == State::kQueued || own->state == State::kRunning) {
    if ((requester.has_left && requester.has_left()) || place.must_stop()) {
      if (--own->waiters == 0 && own->state == State::kQueued) finish(*own, State::kDropped);
      throw LoginBusy("the client disconnected before its password was checked", false);
    }
    if (!may_start(*own)) {
      changed_.wait_for(lock.native(), kPollInterval);
      continue;
    }
    own->state = State::kRunning;
    changed_.notify_all();
    lock.unlock();
    const bool is_right = config::verify_password(user, password);
    ++computed_;
    lock.lock();
    remember(*own, is_right);
    finish(*own, is_right ? State::kRight : State::kWrong);
  }
  if (own->state == State::kDropped) throw LoginBusy(kQueueIsFull, own->rank == Rank::kFirstTry);
  // This thread may have joined the check of another host, so its own host is recorded here.
  recall(own->key, requester.host, "");
  return own->state == State::kRight;
}

auto PasswordChecks::join(Check wanted) -> std::shared_ptr<Check> {
  std::shared_ptr<Check> same;
  std::size_t guess_waiters = 0;
  for (const std::shared_ptr<Check>& other : checks_) {
    if (other->key == wanted.key) same = other;
    if (other->rank != Rank::kFirstTry) guess_waiters += other->waiters;
  }
  if (same) {
    if (same->rank != Rank::kFirstTry && guess_waiters >= kGuessWaitersMax)
      throw LoginBusy(kQueueIsFull, true);
    ++same->waiters;
    return same;
  }
  // The attempt counts from now on, not only once its hash has been computed.
  if (wanted.rank != Rank::kImitated) {
    const MonotonicMs now = clock_.now_ms();
    if (attempts_.size() >= kAttemptsMax) {
      std::erase_if(attempts_, [now](const auto& entry) {
        return now - entry.second.began_at >= kAttemptCountsMs;
      });
      if (attempts_.size() >= kAttemptsMax / 2) attempts_.clear();
    }
    attempts_[wanted.attempt] = {now, wanted.rank == Rank::kFirstTry ? wanted.key : ""};
  }
  wanted.waiters = 1;
  auto added = std::make_shared<Check>(std::move(wanted));
  checks_.push_back(added);
  enforce_limits(*added);
  return added;
}

void PasswordChecks::enforce_limits(const Check& added) {
  const std::vector<Check*> all = queued();
  std::vector<Check*> share;
  for (Check* other : all) {
    if (other->host == added.host && other->rank == added.rank) share.push_back(other);
  }
  const std::size_t share_max =
      added.rank == Rank::kFirstTry ? kFirstTriesOfHostMax : kGuessesOfHostMax;
  if (share.size() <= share_max && all.size() <= kQueuedMax) return;
  Check& last = *(share.size() > share_max ? share : all).back();
  finish(last, Check::State::kDropped);
}

// Within a rank, hosts with few checks go first. Then the newest check goes first: it is not held
// up by a burst that came before it, and its client is the most likely to be still waiting.
auto PasswordChecks::queued() const -> std::vector<Check*> {
  std::unordered_map<std::string_view, std::size_t> of_host;
  std::vector<Check*> all;
  for (auto at = checks_.rbegin(); at != checks_.rend(); ++at) {
    ++of_host[(*at)->host];
    if ((*at)->state == Check::State::kQueued) all.push_back(at->get());
  }
  std::stable_sort(all.begin(), all.end(), [&of_host](const Check* a, const Check* b) {
    return std::pair(a->rank, of_host.at(a->host)) < std::pair(b->rank, of_host.at(b->host));
  });
  return all;
}

bool PasswordChecks::may_start(const Check& check) const {
  if (check.state != Check::State::kQueued) return false;
  std::size_t running = 0;
  for (const std::shared_ptr<Check>& other : checks_) {
    if (other->state == Check::State::kRunning) ++running;
  }
  // A likely guess starts only when no other check runs, so that it leaves the CPU to first tries.
  const std::size_t running_max = check.rank == Rank::kFirstTry ? parallel_ : 1;
  return running < running_max && queued().front() == &check;
}

void PasswordChecks::finish(Check& check, Check::State state) {
  check.state = state;
  if (state == Check::State::kDropped && check.rank == Rank::kFirstTry) {
    const MonotonicMs now = clock_.now_ms();
    if (now - std::exchange(last_dropped_at_, now) >= kDroppedCountsMs) dropped_ = 0;
    ++dropped_;
  }
  std::erase_if(checks_, [&check](const auto& other) { return other.get() == &check; });
  changed_.notify_all();
}

void PasswordChecks::remember(const Check& check, bool is_right) {
  // The two maps stay small: they hold passwords in use, and at most the results that can be
  // computed in ten minutes.
  const MonotonicMs now = clock_.now_ms();
  if (!is_right) {
    std::erase_if(wrong_until_, [now](const auto& entry) { return entry.second <= now; });
    wrong_until_[check.key] = now + kRememberMs;
    return;
  }
  std::erase_if(right_, [now](const auto& entry) { return entry.second.until <= now; });
  right_[check.key].until = now + kRememberMs;
  attempts_.erase(check.attempt);
}

}  // namespace leveret::server
