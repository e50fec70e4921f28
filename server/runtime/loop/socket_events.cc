#include "server/runtime/loop/socket_events.h"

#include <cerrno>
#include <sys/eventfd.h>
#include <system_error>
#include <unistd.h>

namespace leveret::server {
namespace {

// No connection has it.
constexpr std::uint64_t kWake = 0;

int checked(int descriptor, const char* what) {
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), what);
  return descriptor;
}

}  // namespace

SocketEvents::SocketEvents()
    : epoll_(checked(::epoll_create1(EPOLL_CLOEXEC), "epoll_create1")),
      wake_(checked(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")) {
  epoll_event event{};
  // Told for each write, so that nobody need read it.
  event.events = EPOLLIN | EPOLLET;
  event.data.u64 = kWake;
  checked(::epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event), "epoll_ctl");
}

SocketEvents::~SocketEvents() {
  ::close(wake_);
  ::close(epoll_);
}

bool SocketEvents::watch(int descriptor, ConnectionId id) {
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  event.data.u64 = id.value;
  return ::epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

void SocketEvents::tell_of_input(int descriptor, ConnectionId id, bool tell) {
  epoll_event event{};
  event.events = EPOLLOUT | EPOLLRDHUP | EPOLLET | (tell ? EPOLLIN : 0U);
  event.data.u64 = id.value;
  // A change to a socket that is watched needs no memory, and so cannot fail.
  ::epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &event);
}

void SocketEvents::forget(int descriptor) {
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr);
}

void SocketEvents::take(int timeout_ms) {
  ready_.clear();
  at_ = 0;
  const int count = ::epoll_wait(epoll_, told_.data(), kMost, timeout_ms);
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = told_[static_cast<std::size_t>(i)];
    if (event.data.u64 == kWake) continue;
    const bool failed = (event.events & (EPOLLHUP | EPOLLERR)) != 0;
    const bool hung_up = failed || (event.events & EPOLLRDHUP) != 0;
    ready_.push_back({ConnectionId(event.data.u64), hung_up || (event.events & EPOLLIN) != 0,
                      failed || (event.events & EPOLLOUT) != 0, hung_up, false});
  }
}

bool SocketEvents::look() {
  take(0);
  return !ready_.empty();
}

void SocketEvents::wait(int timeout_ms) {
  if (at_ < ready_.size()) return;
  // Whoever calls wake() sets woken_ and then looks at asleep_; here it is the other way round.
  if (timeout_ms != 0) asleep_.store(true, std::memory_order_seq_cst);
  if (!again_.empty() || woken_.load(std::memory_order_seq_cst)) timeout_ms = 0;
  take(timeout_ms);
  asleep_.store(false, std::memory_order_relaxed);
  woken_.exchange(false, std::memory_order_acq_rel);
  for (const ConnectionId id : again_) ready_.push_back({id, true, false, false, true});
  again_.clear();
}

void SocketEvents::wake() {
  woken_.store(true, std::memory_order_seq_cst);
  if (!asleep_.exchange(false, std::memory_order_seq_cst)) return;
  const std::uint64_t one = 1;
  // The write cannot fail: the counter would have to be full.
  [[maybe_unused]] const auto written = ::write(wake_, &one, sizeof one);
}

}  // namespace leveret::server
