#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <boost/asio/ip/tcp.hpp>

#include "config/settings.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

// Takes the descriptor of a new connection, which does not block.
using OnAccept = std::function<void(int descriptor, const config::Listener& where)>;

class ListenError : public std::runtime_error {
 public:
  ListenError(const std::string& what, const boost::system::error_code& why)
      : std::runtime_error(what), code(why) {}
  const boost::system::error_code code;
};

// Accepts connections on one address.
//
// Home loop: control.
class Listener {
 public:
  // An address of IPv6 may take IPv4 in, too: "::" then stands for all addresses.
  enum class Families : std::uint8_t { kOwn, kBoth };

  // Binds and listens; throws ListenError, which names the address.
  Listener(Loop& loop, const OnAccept& on_accept, const config::Listener& wanted,
           const boost::asio::ip::tcp::endpoint& endpoint, Families families);
  // Takes a socket that listens already, of any family.
  Listener(Loop& loop, const OnAccept& on_accept, int descriptor);

  void start();
  void stop();
  // From now on, new clients wait in the backlog.
  void pause() { is_paused_ = true; }
  // -1 after stop().
  int descriptor() { return acceptor_.native_handle(); }
  // With the port the kernel chose, if it did.
  const std::string& address() const { return address_; }
  std::uint16_t port() const { return where_.port; }
  const config::Listener& where() const { return where_; }

 private:
  void wait();
  // Takes connections until there are none, or a good number.
  void accept();
  void retry_later(const std::string& why);

  const OnAccept on_accept_;
  Loop& loop_;
  boost::asio::ip::tcp::acceptor acceptor_;
  DeadlineTimer retry_{loop_, [this] { wait(); }};
  std::string address_;
  config::Listener where_;
  bool is_paused_ = false;
};

// Opens all that are wanted, each on all addresses that it stands for (see listen_addresses()), on
// the same port where the kernel chooses it. None wanted: the default, port 5672 of this host only.
// An address of IPv6 that this host does not have is left out with a warning where another one of
// its listener is open; so is whatever keeps the default one from ::1. Else throws
// std::runtime_error that names the address.
std::vector<std::unique_ptr<Listener>> open_listeners(Loop& loop, const OnAccept& on_accept,
                                                      std::vector<config::Listener> wanted);

}  // namespace leveret::server
