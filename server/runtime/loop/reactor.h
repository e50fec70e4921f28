#pragma once

#include <atomic>
#include <functional>
#include <utility>
#include <vector>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

namespace leveret::server {

// The io_context of one Loop. Asio's locks are turned off, so only the loop's thread may use it and
// its sockets. Other threads call wake(). Asio compiles slowly: include this only in source files.
class Reactor {
 public:
  // Throws std::runtime_error if no file descriptor is left.
  Reactor();

  boost::asio::io_context& io() { return io_; }
  // Runs one handler, and sleeps for up to `timeout_ms` if none is ready; -1 means no limit.
  // Returns false if it has found none.
  bool wait(int timeout_ms);
  // Runs one handler, or returns false. It asks the kernel only if Asio has none queued.
  bool poll() { return io_.poll_one() > 0; }
  // The next wait() queues the handler behind those that are ready.
  void defer(std::function<void()> handler) { deferred_.push_back(std::move(handler)); }
  bool has_deferred() const { return !deferred_.empty(); }
  // Any thread. The current wait(), or else the next one, returns at once.
  void wake();

 private:
  boost::asio::io_context io_{BOOST_ASIO_CONCURRENCY_HINT_UNSAFE};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  // An eventfd that is never read. Asio registers it edge-triggered, and run_one() returns after
  // each event even if no operation is pending. A pending read would cost two more system calls for
  // each wake-up, and post() would need the locks. socket_test.cc checks this behaviour of Asio.
  boost::asio::posix::stream_descriptor wake_event_{io_};
  std::atomic<bool> asleep_{false};
  std::atomic<bool> woken_{false};
  std::vector<std::function<void()>> deferred_;
};

}  // namespace leveret::server
