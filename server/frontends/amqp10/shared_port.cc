#include "server/frontends/amqp10/shared_port.h"

#include "server/frontends/amqp10/connection.h"

namespace leveret::server::amqp10 {

HeaderMatch match_header(std::string_view input) {
  // The handshake answers the other two with the header that it needs.
  constexpr std::string_view kTlsHeader("AMQP\2\1\0\0", 8);
  for (const std::string_view header : {wire::kSaslHeader, wire::kAmqpHeader, kTlsHeader}) {
    if (input.starts_with(header)) return HeaderMatch::kYes;
    if (header.starts_with(input)) return HeaderMatch::kNotYetKnown;
  }
  return HeaderMatch::kNo;
}

std::shared_ptr<SocketConnection> make_connection(
    const SocketConnection::Predecessor& predecessor) {
  return std::make_shared<Amqp10Connection>(predecessor);
}

}  // namespace leveret::server::amqp10
