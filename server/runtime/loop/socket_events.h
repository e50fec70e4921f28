#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <sys/epoll.h>
#include <vector>

#include "protocol/base/ids.h"
#include "server/runtime/loop/sleep.h"

namespace leveret::server {

// What happens on the sockets of one loop's sessions, and the loop's sleep.
//
// The kernel is told of a socket once and then tells each change once (edge-triggered epoll): a
// message costs no call beside those that read and write it. So whoever is told that a socket is
// readable reads until its stream says that it is drained, or says again().
//
// Used by its loop alone, but for wake().
class SocketEvents final : public Sleep {
 public:
  // Throws std::system_error: no descriptor is left.
  SocketEvents();
  ~SocketEvents() override;
  SocketEvents(const SocketEvents&) = delete;
  SocketEvents& operator=(const SocketEvents&) = delete;

  struct Event {
    ConnectionId id;
    bool readable = false;
    bool writable = false;
    bool hung_up = false;  // what can still be read is followed by the end
    bool again = false;    // it was asked for by again()
  };

  // Also tells what there is already. Ends when the descriptor is closed. False, with errno: the
  // kernel has no room for it.
  bool watch(int descriptor, ConnectionId id);
  // False: bytes that come are no event, and wake nobody; the end of the stream still is one.
  void tell_of_input(int descriptor, ConnectionId id, bool tell);
  // For one that stays open.
  void forget(int descriptor);
  // The socket is readable still: told once more by the next wait().
  void again(ConnectionId id) { again_.push_back(id); }

  // Sleeps until something happens, wake() or so many milliseconds; -1: for ever, 0: only looks.
  // Not at all while next() has some left.
  void wait(int timeout_ms) override;
  // REQUIRES: next() has none left. True: the kernel had news, and it has some now.
  bool look();
  // The next wait() would return at once, by a socket.
  bool more() override { return at_ < ready_.size() || !again_.empty() || look(); }
  // Null: none is left. Valid until the next call of wait() or look().
  const Event* next() { return at_ < ready_.size() ? &ready_[at_++] : nullptr; }

  // Any thread. The wait() under way, or else the next one, returns at once.
  void wake() override;

 private:
  static constexpr std::size_t kMost = 128;

  void take(int timeout_ms);

  const int epoll_;
  const int wake_;  // eventfd
  std::atomic<bool> asleep_{false};
  std::atomic<bool> woken_{false};
  std::array<epoll_event, kMost> told_;
  std::vector<Event> ready_;
  std::size_t at_ = 0;
  std::vector<ConnectionId> again_;
};

}  // namespace leveret::server
