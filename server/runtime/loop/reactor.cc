#include "server/runtime/loop/reactor.h"

#include <cerrno>
#include <chrono>
#include <sys/eventfd.h>
#include <system_error>

#include <boost/asio/post.hpp>

namespace leveret::server {

Reactor::Reactor() {
  const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
  wake_event_.assign(descriptor);
}

bool Reactor::wait(int timeout_ms) {
  if (has_deferred()) timeout_ms = 0;
  for (auto& handler : deferred_) boost::asio::post(io_, std::move(handler));
  deferred_.clear();
  // wake() accesses the two flags in the opposite order, so one thread sees the other's.
  if (timeout_ms != 0) asleep_ = true;
  bool found = false;
  if (timeout_ms == 0 || woken_) {
    found = poll();
  } else if (timeout_ms < 0) {
    found = io_.run_one() > 0;
  } else {
    // Unlike an Asio timer, this needs no system call to set the time.
    found = io_.run_one_for(std::chrono::milliseconds(timeout_ms)) > 0;
  }
  asleep_.store(false, std::memory_order_relaxed);
  // An exchange, so that the loop sees the mail of every thread that has set the flag.
  woken_.exchange(false, std::memory_order_acq_rel);
  return found;
}

void Reactor::wake() {
  woken_.exchange(true);
  if (asleep_.exchange(false)) ::eventfd_write(wake_event_.native_handle(), 1);
}

}  // namespace leveret::server
