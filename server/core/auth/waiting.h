#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <unordered_map>

#include "protocol/base/mutex.h"
#include "server/runtime/loop/workers.h"

// Limits for logins that wait for a password hash or for an outside service.

namespace leveret::server {

// The client for which a credential is checked, and the thread that checks it.
struct Requester {
  enum class Thread : std::uint8_t {
    kShared,   // a worker that has other work, too
    kService,  // a worker that is reserved for the auth service, so its pool is the only limit
    kLoop,     // an event loop, which must not wait
  };

  std::string host = {};
  // Returns true once the client has disconnected. Called on the checking thread. May be null.
  std::function<bool()> has_left = {};
  Thread thread = Thread::kShared;
};

// Thrown when a credential was not checked because too many others are waiting.
struct LoginBusy : std::runtime_error {
  LoginBusy(const std::string& reason, bool retry) : std::runtime_error(reason), may_retry(retry) {}

  // True if nothing suggests password guessing. The broker may then retry while the client waits.
  bool may_retry;
};

// Limits the number of threads that wait for one slow resource. A thread that waits is replaced in
// its pool of workers, so the pool's other jobs are not delayed. Any thread.
class WaitLimit {
 public:
  // Counts the calling thread as waiting for as long as this object exists.
  class Place {
   public:
    // Throws LoginBusy if the limit is reached, or if `owner` has used up its share.
    explicit Place(WaitLimit& limit, std::string owner = "");
    ~Place();
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    // The broker is shutting down, and waits for this thread.
    bool must_stop() const { return waiting_->pool_stops(); }

   private:
    WaitLimit& limit_;
    const std::string owner_;
    std::optional<Workers::Waiting> waiting_;
  };

  // At most `most` threads may wait, and at most `share` for one owner. `refusal` is the text of
  // the LoginBusy that further threads get.
  WaitLimit(std::size_t most, std::size_t share, const char* refusal, bool may_retry)
      : most_(most), share_(share), refusal_(refusal), may_retry_(may_retry) {}

 private:
  const std::size_t most_;
  const std::size_t share_;
  const char* const refusal_;
  const bool may_retry_;
  Mutex mutex_;
  std::size_t taken_ LV_GUARDED_BY(mutex_) = 0;
  std::unordered_map<std::string, std::size_t> by_owner_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
