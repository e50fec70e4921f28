#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "server/core/clients/socket/socket_connection.h"

// Every client of an AMQP listener starts as a connection of 0-9-1. If its first eight bytes ask
// for 1.0, that connection hands the socket over.
namespace leveret::server::amqp10 {

enum class HeaderMatch : std::uint8_t { kNo, kNotYetKnown, kYes };

// `input`: all that the client has sent so far.
HeaderMatch match_header(std::string_view input);

std::shared_ptr<SocketConnection> make_connection(const SocketConnection::Predecessor& predecessor);

}  // namespace leveret::server::amqp10
