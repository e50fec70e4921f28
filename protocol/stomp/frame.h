#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// STOMP 1.0, 1.1 and 1.2 without sockets. Nothing in this folder throws for what a client sends.
namespace leveret::protocol::stomp {

enum class Version : std::uint8_t { k10, k11, k12 };

// The frames that a client may send. The frame STOMP is a kConnect.
enum class Command : std::uint8_t {
  kConnect,
  kSend,
  kSubscribe,
  kUnsubscribe,
  kAck,
  kNack,
  kBegin,
  kCommit,
  kAbort,
  kDisconnect,
  kUnknown,  // see FrameParser::pass_unknown_commands()
};

// Bytes of the command and the headers. With this limit, the properties of a message fit into one
// AMQP frame of the default size.
inline constexpr std::size_t kHeadBytesMax = 100 * 1024;
inline constexpr std::size_t kHeadersMax = 256;
// Bytes of the id of a subscription, a transaction or a temporary queue.
inline constexpr std::size_t kIdBytesMax = 250;
inline constexpr std::size_t kReceiptBytesMax = 1024;

// The content of an ERROR frame. `message` is RabbitMQ's short phrase, and `detail` is the body.
struct Error {
  std::string message;
  std::string detail;
};
using MaybeError = std::optional<Error>;

// Puts a client's text into quotes for an Error, and shortens it.
std::string in_quotes(std::string_view text);
Error invalid_header(std::string_view name, std::string_view value, std::string_view expected);
Error missing_header(std::string message, std::string_view name);

// Reads a header's value as a number without a sign. As in RabbitMQ, spaces around it are ignored.
std::optional<std::uint64_t> header_number(std::string_view value);

struct Header {
  std::string_view name;
  std::string_view value;

  bool operator==(const Header&) const = default;
};

// A client's frame. Its views point into the input and into the parser that has read it.
struct Frame {
  Command command = Command::kSend;
  std::vector<Header> headers = {};  // unescaped; of a repeated header, only the first
  std::string_view body = {};

  std::optional<std::string_view> find(std::string_view name) const;
  // Reads "true" or "false". *value stays as it is if the header is missing.
  MaybeError read_flag(std::string_view name, bool* value) const;
};

}  // namespace leveret::protocol::stomp
