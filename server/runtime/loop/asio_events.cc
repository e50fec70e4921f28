#include "server/runtime/loop/asio_events.h"

#include <chrono>

#include <boost/asio/post.hpp>

namespace leveret::server {

AsioEvents::AsioEvents(Loop& loop) {
  loop.sleep_in(*this);
  loop.at(Step::kRead, [this] {
    constexpr int kHandlersPerTurn = 64;
    int handled = 0;
    while (handled < kHandlersPerTurn && io_.poll_one() > 0) ++handled;
  });
}

void AsioEvents::wait(int timeout_ms) {
  if (timeout_ms < 0) {
    io_.run_one();
  } else if (timeout_ms > 0) {
    io_.run_one_for(std::chrono::milliseconds(timeout_ms));
  }
}

void AsioEvents::wake() {
  if (wake_posted_.exchange(true, std::memory_order_acq_rel)) return;
  // An exchange, so that the loop sees the mail of everybody who found the flag set.
  boost::asio::post(io_, [this] { wake_posted_.exchange(false, std::memory_order_acq_rel); });
}

}  // namespace leveret::server
