#pragma once

#include <cstdint>
#include <functional>
#include <memory>

namespace leveret::server {

class Loop;

// Owns a non-blocking stream socket. While a loop watches it, it is an Asio socket of that loop's
// io_context, and only that loop may use or destroy it.
//
// Asio reports when the socket is ready, and the owner then reads or writes descriptor(). A pending
// Asio read would need a buffer for each idle connection.
class Socket {
 public:
  enum class Ready : std::uint8_t { kInput, kOutput };
  enum class State : std::uint8_t { kQuiet, kHasInput, kClosedByPeer, kBroken };
  // It may close or destroy the socket. It may also be called when nothing is ready.
  using Handler = std::function<void(Ready)>;

  explicit Socket(int descriptor = -1) : descriptor_(descriptor) {}
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() { reset(); }

  // -1 once it is closed.
  int descriptor() const { return descriptor_; }
  // Closes the socket, and takes `descriptor` instead.
  void reset(int descriptor = -1);
  // Gives the descriptor to the caller.
  int release();

  // Sets the handler, and awaits input. If the kernel cannot watch the socket, it is shut down, so
  // the owner sees a lost connection. The loop must outlive the watch. A second call does nothing.
  void watch(Loop& loop, Handler handler);
  // The handler is not called any more, and the socket may move to another thread.
  void unwatch();
  // These two call the handler once, as soon as the socket is ready or has failed. Each costs a
  // system call unless that wait is pending. A Transport calls them when it returns kWait.
  void await_input();
  void await_output();
  // Calls the handler with kInput in a later loop iteration, after the other ready sockets. This is
  // for an owner that has left input unread. Several calls count as one.
  void read_again();
  // Input is not awaited until unmute(). It wakes the loop only while output is awaited.
  void mute();
  void unmute();

  // These two ask the kernel about a socket that is not being read. Asio has no event for the end
  // of a stream behind unread input.
  State state() const;
  // The output that the kernel has not sent yet.
  std::uint64_t unsent_bytes() const;
  int unread_bytes() const;

 private:
  class Watch;

  int descriptor_;
  bool output_is_blocked_ = false;  // await_output() was called before watch()
  std::shared_ptr<Watch> watch_;
};

}  // namespace leveret::server
