#include "server/runtime/net/listen_address.h"

#include <algorithm>
#include <stdexcept>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace leveret::server {

using boost::asio::ip::address;
using boost::asio::ip::address_v4;
using boost::asio::ip::address_v6;
using boost::asio::ip::tcp;

std::vector<address> listen_addresses(const std::string& text) {
  if (text.empty() || text == "localhost") return {address_v4::loopback(), address_v6::loopback()};
  if (text == "*") return {address_v4::any(), address_v6::any()};
  boost::system::error_code error;
  if (const address literal = boost::asio::ip::make_address(text, error); !error) return {literal};
  boost::asio::io_context io;
  std::vector<address> found;
  for (const auto& entry : tcp::resolver(io).resolve(text, "", error)) {
    const address one = entry.endpoint().address();
    if (std::find(found.begin(), found.end(), one) == found.end()) found.push_back(one);
  }
  if (found.empty()) throw std::runtime_error("cannot find host " + text + ": " + error.message());
  std::stable_partition(found.begin(), found.end(), [](const address& a) { return a.is_v4(); });
  return found;
}

}  // namespace leveret::server
