#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace leveret::server {

// Tells when memory that messages have left, and that the allocator keeps for more of them, should
// go back to the system: it is much, and the broker has been quiet for a while. Giving it back
// holds up whoever allocates, so a broker at work keeps it.
class IdleMemory {
 public:
  struct Look {
    std::chrono::steady_clock::time_point at;
    std::uint64_t resident = 0;      // bytes of RAM in use
    std::uint64_t messages = 0;      // bytes of all messages alive
    std::chrono::nanoseconds cpu{};  // what this process has used since it started
  };
  // To be called every few hundred milliseconds. True: give it back, and tell released().
  bool should_go(const Look& look);
  // What still is in use then is needed for other things than messages.
  void released(const Look& look);

  static constexpr std::uint64_t kMuch = 64u << 20;
  static constexpr std::chrono::seconds kQuiet{10};

 private:
  static std::uint64_t beside_messages(const Look& look);

  std::optional<Look> last_;
  std::uint64_t needed_ = 0;  // bytes, beside messages
  std::chrono::steady_clock::time_point quiet_since_;
};

}  // namespace leveret::server
