#pragma once

namespace leveret::server {

// How a loop waits for its sockets between two turns.
class Sleep {
 public:
  virtual ~Sleep() = default;
  // Returns when something happens, after wake(), or after so many milliseconds; -1: no limit.
  virtual void wait(int timeout_ms) = 0;
  // A socket is known to be ready, so that the next wait() would return at once.
  virtual bool more() = 0;
  // Any thread. The wait() under way, or else the next one, returns at once.
  virtual void wake() = 0;
};

}  // namespace leveret::server
