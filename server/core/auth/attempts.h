#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// Counts logins, and delays the answers to a host that keeps failing as one user. Any thread.
class LoginAttempts {
 public:
  enum class Protocol : std::uint8_t { kAmqp, kHttp, kMqtt, kStomp, kAmqp10 };
  static constexpr std::array kProtocols{"amqp091", "http", "mqtt", "stomp", "amqp10"};
  struct Tally {
    std::uint64_t succeeded = 0;
    std::uint64_t failed = 0;
  };

  explicit LoginAttempts(const Clock& clock) : clock_(clock) {}

  // Records a login, and returns the delay of its answer in milliseconds. After five failures the
  // delay is 100 ms. It doubles with each further failure, up to 3,000 ms. A success is delayed
  // too, so that a guesser cannot take a short silence for a failure. That delay is at most 200 ms,
  // because a valid client may share the guesser's host. A success resets the count, and so does a
  // minute without a failure.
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
  // The key is a truncated hash of host and user, so the map stays small whatever names are tried.
  std::unordered_map<std::uint16_t, Failures> failures_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
