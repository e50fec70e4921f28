#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "config/model/definitions.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/auth/waiting.h"

namespace leveret::server {

// Checks passwords against slow hashes, and remembers each result for ten minutes. Clients that
// share a password cost one computation, even if they come at once. Passwords are not kept.
//
// Checks wait in a bounded queue, in which each host has a share. Several hashes are computed at a
// time, but only one of them for a likely guess, so a valid login does not queue behind guesses.
// docs/limits.md lists the limits. Any thread.
class PasswordChecks {
 public:
  // Describes the first tries. Likely guesses are not counted.
  struct Load {
    std::size_t parallel = 0;  // how many hashes may be computed at a time
    std::size_t waiting = 0;
    // Checks that left the queue without a result, because it was full or the client gave up. The
    // count returns to 0 after five minutes without one.
    std::uint64_t dropped = 0;
  };

  // Computes one hash at a time on each processor, but at least 2 and at most 64 in all.
  explicit PasswordChecks(const Clock& clock);
  PasswordChecks(const Clock& clock, std::size_t parallel) : clock_(clock), parallel_(parallel) {}

  // Returns the cached result, or nothing if verify() would have to wait.
  std::optional<bool> remembered(const config::UserDefinition& user, std::string_view password,
                                 const std::string& host);
  // Blocks. Throws LoginBusy if the queue is full, if a newer check displaces this one, or if the
  // client disconnects.
  bool verify(const config::UserDefinition& user, std::string_view password,
              const Requester& requester);
  // Takes as long as verify() for a name that has no slow hash, so that the time of a refusal does
  // not tell which users exist. Throws LoginBusy.
  void imitate(const std::string& name, std::string_view password, const Requester& requester);
  // Whether a first try from this host can wait without displacing another first try.
  bool has_room_for(const std::string& host);
  Load load();
  std::uint64_t computed() const { return computed_; }

 private:
  // The order in which checks are served.
  enum class Rank : std::uint8_t {
    kFirstTry,  // the host has tried no other password for this user in the last minute
    kRepeated,
    kImitated,
  };
  // One computation, shared by the threads that wait for the same user and password.
  struct Check {
    enum class State : std::uint8_t { kQueued, kRunning, kRight, kWrong, kDropped };

    std::string key;
    std::string host;
    std::string attempt;  // the key in attempts_
    Rank rank = Rank::kFirstTry;
    State state = State::kQueued;
    std::size_t waiters = 0;
  };
  struct Attempt {
    MonotonicMs began_at = 0;
    std::string key;  // of its check; empty once the host has tried different passwords
  };
  struct RightPassword {
    MonotonicMs until = 0;
    std::unordered_set<std::string> hosts;  // the hosts that have logged in with this password
  };

  bool check(const config::UserDefinition& user, std::string_view password,
             const Requester& requester, bool imitated);
  std::string key_of(const config::UserDefinition& user, std::string_view password)
      LV_REQUIRES(mutex_);
  std::optional<bool> recall(const std::string& key, const std::string& host,
                             const std::string& attempt) LV_REQUIRES(mutex_);
  bool has_tried_another(const std::string& attempt, const std::string& key) const
      LV_REQUIRES(mutex_);
  // Finds the check with this key, or queues a new one. Throws LoginBusy.
  std::shared_ptr<Check> join(Check wanted) LV_REQUIRES(mutex_);
  // Drops one queued check if `added` has taken the queue beyond a limit.
  void enforce_limits(const Check& added) LV_REQUIRES(mutex_);
  // The queued checks, the most urgent one first.
  std::vector<Check*> queued() const LV_REQUIRES(mutex_);
  bool may_start(const Check& check) const LV_REQUIRES(mutex_);
  void finish(Check& check, Check::State state) LV_REQUIRES(mutex_);
  void remember(const Check& check, bool is_right) LV_REQUIRES(mutex_);

  const Clock& clock_;
  const std::size_t parallel_;
  std::atomic<std::uint64_t> computed_{0};
  WaitLimit waiters_{192, 192, "too many logins are waiting for a password check", true};
  Mutex mutex_;
  std::condition_variable changed_;
  std::string pepper_ LV_GUARDED_BY(mutex_);
  // Queued and running, the oldest first.
  std::vector<std::shared_ptr<Check>> checks_ LV_GUARDED_BY(mutex_);
  // The last attempt that has not succeeded, by host and user. It stays if the client leaves early,
  // because the lack of a quick answer has already told that client something about its password.
  std::unordered_map<std::string, Attempt> attempts_ LV_GUARDED_BY(mutex_);
  std::uint64_t dropped_ LV_GUARDED_BY(mutex_) = 0;
  MonotonicMs last_dropped_at_ LV_GUARDED_BY(mutex_) = 0;
  // Right and wrong passwords have separate maps, so that wrong ones never evict right ones.
  std::unordered_map<std::string, RightPassword> right_ LV_GUARDED_BY(mutex_);
  std::unordered_map<std::string, MonotonicMs> wrong_until_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
