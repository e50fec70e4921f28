#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// Counts logins, and slows down a host that keeps failing as some user. Any thread.
class LoginAttempts {
 public:
  enum class Protocol : std::uint8_t { kAmqp, kHttp };
  static constexpr std::array kProtocols{"amqp091", "http"};
  struct Tally {
    std::uint64_t succeeded = 0;
    std::uint64_t failed = 0;
  };

  explicit LoginAttempts(const Clock& clock) : clock_(clock) {}

  // Returns the milliseconds that the answer is to wait: after five failures 100, twice as many
  // after each further one, 3,000 at most. A success then waits, too, so that a guesser
  // cannot take a moment of silence for a failure; but 200 at most, since a valid client may share
  // its host with the guesser. A success ends the row, and so does a minute without a failure.
  MonotonicMs note(Protocol protocol, const std::string& host, const std::string& user,
                   bool succeeded);
  std::array<Tally, kProtocols.size()> tallies();

 private:
  struct Failures {
    int count = 0;
    MonotonicMs last = 0;
  };

  const Clock& clock_;
  Mutex mutex_;
  std::array<Tally, kProtocols.size()> tallies_ LV_GUARDED_BY(mutex_);
  // By a hash that is cut short, which bounds the memory whatever names are tried.
  std::unordered_map<std::uint16_t, Failures> failures_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
