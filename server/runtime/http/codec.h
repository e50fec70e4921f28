#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "protocol/base/buffer.h"
#include "server/runtime/http/message.h"

// Reads and writes HTTP/1.1. The parser is Boost.Beast, which only codec.cc includes.

namespace leveret::server {

// Enough for a token of 64 KiB, also as the password of Basic authorization.
inline constexpr std::uint32_t kHttpHeadMax = 96 * 1024;

// Reads one HttpRequest or HttpResponse.
template <typename Message>
class HttpReader {
 public:
  explicit HttpReader(std::uint64_t body_max);
  ~HttpReader();

  enum class State : std::uint8_t {
    kHead,
    kBody,
    kComplete,
    kMalformed,
    kHeadTooLarge,
    kBodyTooLarge
  };
  // Consumes what belongs to the message. `ended`: no more bytes will come.
  // REQUIRES: the last result was kHead or kBody.
  State read(Buffer& input, bool ended = false);
  Message& message() { return message_; }
  // The value of Content-Length, if there is one. REQUIRES: kBody or kComplete.
  std::optional<std::uint64_t> declared_length() const;
  // REQUIRES: kComplete.
  bool keeps_alive() const;

 private:
  class Parser;

  Message message_;
  const std::unique_ptr<Parser> parser_;
};

// These write the start line and the headers. A control character in a header's value becomes a
// space.
void write_head(const HttpRequest& request, Buffer& out);
void write_head(const HttpResponse& response, Buffer& out);

// For the Date header. `seconds`: since 1970.
std::string http_date(std::int64_t seconds);

}  // namespace leveret::server
