#include "server/tools/ping/ping.h"

#include <array>
#include <chrono>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "protocol/frame.h"
#include "protocol/methods.h"
#include "server/runtime/net/listen_address.h"

namespace leveret::server {
namespace {

using boost::asio::ip::tcp;

constexpr std::chrono::seconds kTimeout{5};
// Frame header, class and method of connection.start.
constexpr std::size_t kAnswerBytes = 11;

bool is_connection_start(const std::array<char, kAnswerBytes>& bytes) {
  const auto at = [&bytes](std::size_t i) { return static_cast<unsigned char>(bytes[i]); };
  return at(0) == static_cast<unsigned>(protocol::FrameType::kMethod) && at(7) == 0 &&
         at(8) == protocol::ConnectionStart::class_id && at(9) == 0 &&
         at(10) == protocol::ConnectionStart::method_id;
}

// The addresses of this host where a broker that listens on `address` answers.
std::vector<boost::asio::ip::address> reachable(const boost::asio::ip::address& address) {
  using boost::asio::ip::address_v4;
  using boost::asio::ip::address_v6;
  if (!address.is_unspecified()) return {address};
  if (address.is_v4()) return {address_v4::loopback()};
  // A host, and most containers, may have no ::1 and yet listen on [::], for IPv4.
  return {address_v6::loopback(), address_v4::loopback()};
}

// Empty if it answers as it should. Without `speaks` that is by taking the connection.
std::string ask(const tcp::endpoint& endpoint, bool speaks) {
  boost::asio::io_context io;
  tcp::socket socket(io);
  std::array<char, kAnswerBytes> answer{};
  std::string result = "no answer in time";
  static constexpr char kHeader[] = {'A', 'M', 'Q', 'P', 0, 0, 9, 1};
  socket.async_connect(endpoint, [&](const boost::system::error_code& failed) {
    if (failed || !speaks) {
      result = failed ? failed.message() : "";
      return;
    }
    boost::asio::async_write(socket, boost::asio::buffer(kHeader),
                             [&](const boost::system::error_code& unsent, std::size_t) {
                               if (unsent) {
                                 result = unsent.message();
                                 return;
                               }
                               boost::asio::async_read(
                                   socket, boost::asio::buffer(answer),
                                   [&](const boost::system::error_code& unread, std::size_t) {
                                     result = unread ? unread.message()
                                              : is_connection_start(answer)
                                                  ? ""
                                                  : "the answer is not AMQP 0-9-1";
                                   });
                             });
  });
  io.run_for(kTimeout);
  return result;
}

}  // namespace

std::string ping(const config::Listener& listener) {
  std::string problem;
  for (const auto& address : reachable(listen_addresses(listener.address).front())) {
    problem = ask({address, listener.port}, !listener.tls && !listener.proxy_protocol);
    if (problem.empty()) return "";
  }
  const std::string host = listener.address.empty() ? "127.0.0.1" : listener.address;
  return host + ":" + std::to_string(listener.port) + ": " + problem;
}

}  // namespace leveret::server
