#pragma once

#include <atomic>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/sleep.h"

namespace leveret::server {

// The part of the control loop that waits for what is written with Asio, such as listening ports.
// Handlers run on that loop.
class AsioEvents final : public Sleep {
 public:
  explicit AsioEvents(Loop& loop);

  boost::asio::io_context& io() { return io_; }
  void wait(int timeout_ms) override;
  bool more() override { return false; }
  void wake() override;

 private:
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  std::atomic<bool> wake_posted_{false};
};

}  // namespace leveret::server
