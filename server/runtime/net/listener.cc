#include "server/runtime/net/listener.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <boost/asio/ip/v6_only.hpp>

#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/reactor.h"
#include "server/runtime/net/inherited_listeners.h"
#include "server/runtime/net/listen_address.h"

namespace leveret::server {
namespace {

using boost::asio::ip::tcp;

// Connections that wait to be accepted. RabbitMQ's 128 is short when a service restarts with
// hundreds of workers.
constexpr int kBacklog = 1024;
// Accepted at a time, before the control loop does its other work.
constexpr int kAcceptMost = 64;
// Out of descriptors: trying again at once would only spin.
constexpr MonotonicMs kAcceptRetryMs = 100;
// Descriptors that connections must leave to the store.
constexpr int kReservedDescriptors = 48;

// The kernel gives the lowest number that is free.
bool takes_reserved_descriptor(int descriptor) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return false;
  return static_cast<rlim_t>(descriptor) + kReservedDescriptors >= limit.rlim_cur;
}

// What Linux reports of a connection that never came to be, or is no longer there, see accept(2).
bool concerns_one_connection(int error) {
  switch (error) {
    case ECONNABORTED:
    case EHOSTDOWN:
    case EHOSTUNREACH:
    case ENETDOWN:
    case ENETUNREACH:
    case ENONET:
    case ENOPROTOOPT:
    case EOPNOTSUPP:
    case EPROTO:
      return true;
    default:
      return false;
  }
}

std::string address_text(const tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return (endpoint.address().is_v6() ? "[" + host + "]" : host) + ":" +
         std::to_string(endpoint.port());
}

// A host may have been built or set up without IPv6.
bool is_missing(const boost::system::error_code& error) {
  return error == boost::asio::error::address_family_not_supported ||
         error == boost::system::errc::address_not_available;
}

enum class Need : std::uint8_t { kNone, kWhereItExists, kAlways };

struct WantedAddress {
  boost::asio::ip::address address;
  std::uint16_t port;
  Need need;         // whether the start fails without it
  bool shares_port;  // 0: the one that the kernel chose for the address before, if it is free
  config::Listener wanted;
};

std::vector<WantedAddress> addresses_of(const std::vector<config::Listener>& listeners) {
  std::vector<WantedAddress> all;
  for (const config::Listener& listener : listeners) {
    bool first = true;
    for (const auto& address : listen_addresses(listener.address)) {
      Need need = listener.address.empty() ? Need::kNone : Need::kWhereItExists;
      if (first || address.is_v4()) need = Need::kAlways;
      const auto same = std::find_if(all.begin(), all.end(), [&](const WantedAddress& one) {
        return one.address == address && one.port == listener.port && one.port != 0;
      });
      if (same == all.end()) {
        all.push_back({address, listener.port, need, listener.port == 0 && !first, listener});
      } else {
        if (same->wanted.tls != listener.tls ||
            same->wanted.proxy_protocol != listener.proxy_protocol) {
          throw std::runtime_error("two listeners use " + address_text({address, listener.port}));
        }
        same->need = std::max(same->need, need);
      }
      first = false;
    }
  }
  return all;
}

bool can_do_without(Need need, const boost::system::error_code& error) {
  return need == Need::kNone || (need == Need::kWhereItExists && is_missing(error));
}

}  // namespace

Listener::Listener(Loop& loop, const OnAccept& on_accept, const config::Listener& wanted,
                   const tcp::endpoint& endpoint, Families families)
    : on_accept_(on_accept), loop_(loop), acceptor_(loop.reactor().io()) {
  try {
    if (const int inherited = take_inherited_listener(endpoint); inherited >= 0) {
      acceptor_.assign(endpoint.protocol(), inherited);
    } else {
      acceptor_.open(endpoint.protocol());
      acceptor_.set_option(tcp::acceptor::reuse_address(true));
      if (endpoint.address().is_v6()) {
        acceptor_.set_option(boost::asio::ip::v6_only(families == Families::kOwn));
      }
      acceptor_.bind(endpoint);
      acceptor_.listen(kBacklog);
    }
    acceptor_.non_blocking(true);
    address_ = address_text(acceptor_.local_endpoint());
    where_ = {endpoint.address().to_string(), acceptor_.local_endpoint().port(), wanted.tls,
              wanted.proxy_protocol};
  } catch (const boost::system::system_error& error) {
    throw ListenError("cannot listen on " + address_text(endpoint) + ": " + error.code().message(),
                      error.code());
  }
}

// Asio only waits for the socket, so it need not know the family.
Listener::Listener(Loop& loop, const OnAccept& on_accept, int descriptor)
    : on_accept_(on_accept),
      loop_(loop),
      acceptor_(loop.reactor().io(), tcp::v4(), descriptor),
      address_("the local socket") {}

void Listener::start() {
  loop_.assert_home();
  wait();
}

void Listener::stop() {
  loop_.assert_home();
  boost::system::error_code ignored;
  acceptor_.close(ignored);
  retry_.cancel();
}

void Listener::wait() {
  acceptor_.async_wait(tcp::acceptor::wait_read, [this](const boost::system::error_code& error) {
    if (!error && acceptor_.is_open() && !is_paused_) accept();
  });
}

void Listener::accept() {
  for (int i = 0; i < kAcceptMost; ++i) {
    const int descriptor =
        ::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor >= 0 && takes_reserved_descriptor(descriptor)) {
      ::close(descriptor);
      return retry_later("too many connections for the limit of open files");
    }
    if (descriptor >= 0) {
      on_accept_(descriptor, where_);
      continue;
    }
    if (errno == EINTR || concerns_one_connection(errno)) continue;
    if (errno == EAGAIN || errno == EWOULDBLOCK) break;
    return retry_later(std::generic_category().message(errno));
  }
  wait();
}

void Listener::retry_later(const std::string& why) {
  spdlog::error("{}: cannot accept: {}", address_, why);
  retry_.run_by(loop_.clock().now_ms() + kAcceptRetryMs);
}

std::vector<std::unique_ptr<Listener>> open_listeners(Loop& loop, const OnAccept& on_accept,
                                                      std::vector<config::Listener> wanted) {
  if (wanted.empty()) wanted.emplace_back();
  const std::vector<WantedAddress> all = addresses_of(wanted);
  std::vector<std::unique_ptr<Listener>> open;
  const auto open_one = [&](const WantedAddress& one, std::uint16_t port) {
    const bool beside_ipv4 = std::any_of(all.begin(), all.end(), [&one](const auto& other) {
      return other.address.is_v4() && other.port == one.port;
    });
    open.push_back(std::make_unique<Listener>(
        loop, on_accept, one.wanted, tcp::endpoint(one.address, port),
        beside_ipv4 ? Listener::Families::kOwn : Listener::Families::kBoth));
  };
  for (const WantedAddress& one : all) {
    try {
      try {
        open_one(one, one.shares_port ? open.back()->port() : one.port);
      } catch (const ListenError& error) {
        if (!one.shares_port || error.code != boost::asio::error::address_in_use) throw;
        open_one(one, 0);
      }
    } catch (const ListenError& error) {
      if (!can_do_without(one.need, error.code)) throw;
      spdlog::warn("{}; left out", error.what());
    }
  }
  return open;
}

}  // namespace leveret::server
