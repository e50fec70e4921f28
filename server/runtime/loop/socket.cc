#include "server/runtime/loop/socket.h"

#include <linux/sockios.h>
#include <poll.h>
#include <spdlog/spdlog.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <boost/asio/ip/tcp.hpp>

#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/reactor.h"

namespace leveret::server {

// Pending operations share this object, because they may complete after the Socket is destroyed.
class Socket::Watch : public std::enable_shared_from_this<Watch> {
 public:
  Watch(Loop& loop, int descriptor, Handler handler)
      : loop_(loop),
        socket_(loop.reactor().io()),
        handler_(std::move(handler)),
        descriptor_(descriptor) {}

  void await(Ready what) {
    loop_.assert_home();
    const bool is_input = what == Ready::kInput;
    if (awaits(what) || (is_input && is_muted_)) return;
    if (!socket_.is_open() && !attach()) return notify_later(what);
    awaits(what) = true;
    socket_.async_wait(
        is_input ? AsioSocket::wait_read : AsioSocket::wait_write,
        [self = shared_from_this(), what, generation = generation_](boost::system::error_code) {
          if (generation == self->generation_) self->complete(what);
        });
  }

  void read_again() {
    if (!std::exchange(reads_again_, true)) notify_later(Ready::kInput);
  }

  void set_muted(bool muted) {
    is_muted_ = muted;
    if (muted) return renew();
    await(Ready::kInput);
  }

  void end() {
    has_ended_ = true;
    detach();
  }

 private:
  // The default executor type is larger, and is copied for each operation.
  using AsioSocket = boost::asio::basic_stream_socket<boost::asio::ip::tcp,
                                                      boost::asio::io_context::executor_type>;

  bool& awaits(Ready what) { return what == Ready::kInput ? awaits_input_ : awaits_output_; }

  bool attach() {
    boost::system::error_code error;
    // The address family does not matter for waiting.
    socket_.assign(boost::asio::ip::tcp::v4(), descriptor_, error);
    if (!error) return true;
    spdlog::error("closing a connection, because its socket cannot be watched: {}",
                  error.message());
    ::shutdown(descriptor_, SHUT_RDWR);
    return false;
  }

  void detach() {
    loop_.assert_home();
    ++generation_;
    boost::system::error_code not_attached;
    socket_.release(not_attached);
  }

  // Asio never narrows the events that it has asked the kernel for, and unwanted events would wake
  // the loop. So the socket is registered again, for the waits that remain.
  void renew() {
    detach();
    for (const Ready what : {Ready::kInput, Ready::kOutput}) {
      if (std::exchange(awaits(what), false)) await(what);
    }
  }

  void complete(Ready what) {
    awaits(what) = false;
    if (what == Ready::kOutput) {
      // renew() drops an input event that has come with this one, and that could repeat forever.
      boost::system::error_code ignored;
      if (awaits_input_ && socket_.available(ignored) > 0) read_again();
      renew();
    }
    notify(what);
  }

  void notify_later(Ready what) {
    loop_.assert_home();
    loop_.reactor().defer([self = shared_from_this(), what] {
      self->reads_again_ = false;
      if (!self->has_ended_) self->notify(what);
    });
  }

  void notify(Ready what) {
    loop_.begin_socket_event();
    handler_(what);
  }

  Loop& loop_;
  AsioSocket socket_;
  const Handler handler_;
  const int descriptor_;
  std::uint32_t generation_ = 0;  // operations from before the last detach() are ignored
  bool awaits_input_ = false;
  bool awaits_output_ = false;
  bool reads_again_ = false;
  bool is_muted_ = false;
  bool has_ended_ = false;
};

void Socket::reset(int descriptor) {
  if (descriptor_ >= 0) ::close(release());
  descriptor_ = descriptor;
}

int Socket::release() {
  unwatch();
  output_is_blocked_ = false;
  return std::exchange(descriptor_, -1);
}

void Socket::watch(Loop& loop, Handler handler) {
  if (watch_) return;
  watch_ = std::make_shared<Watch>(loop, descriptor_, std::move(handler));
  await_input();
  if (output_is_blocked_) await_output();
}

void Socket::unwatch() {
  if (watch_) std::exchange(watch_, nullptr)->end();
}

void Socket::await_input() {
  if (watch_) watch_->await(Ready::kInput);
}

void Socket::await_output() {
  output_is_blocked_ = !watch_;
  if (watch_) watch_->await(Ready::kOutput);
}

void Socket::read_again() {
  if (watch_) watch_->read_again();
}

void Socket::mute() {
  if (watch_) watch_->set_muted(true);
}

void Socket::unmute() {
  if (watch_) watch_->set_muted(false);
}

Socket::State Socket::state() const {
  pollfd asked{descriptor_, POLLIN | POLLRDHUP, 0};
  if (::poll(&asked, 1, 0) <= 0) return State::kQuiet;
  if ((asked.revents & (POLLHUP | POLLERR)) != 0) return State::kBroken;
  return (asked.revents & POLLRDHUP) != 0 ? State::kClosedByPeer : State::kHasInput;
}

int Socket::unread_bytes() const {
  int bytes = 0;
  ::ioctl(descriptor_, FIONREAD, &bytes);
  return bytes;
}

std::uint64_t Socket::unsent_bytes() const {
  int bytes = 0;
  ::ioctl(descriptor(), SIOCOUTQNSD, &bytes);
  return static_cast<std::uint64_t>(bytes);
}

}  // namespace leveret::server
