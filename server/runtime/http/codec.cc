#include "server/runtime/http/codec.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <ctime>
#include <fmt/format.h>
#include <string>
#include <utility>

#include <boost/algorithm/string/predicate.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/version.hpp>

#include "protocol/base/words.h"

namespace leveret::server {
namespace {

namespace beast_http = boost::beast::http;

// Cuts scheme and host off a target in absolute form (RFC 9112, 3.2.2), and returns the host.
std::string take_authority(std::string& target) {
  if (!boost::istarts_with(target, "http://") && !boost::istarts_with(target, "https://"))
    return "";
  const std::size_t begin = target.find('/') + 2;
  const std::size_t end = std::min(target.find_first_of("/?", begin), target.size());
  std::string authority = target.substr(begin, end - begin);
  target.erase(0, end);
  if (!target.starts_with('/')) target.insert(0, 1, '/');
  return authority;
}

bool read_target(HttpRequest& request) {
  auto [path, query] = split_at(request.target, '?');
  auto pairs = parse_query(query);
  if (!path.starts_with('/') || !pairs) return false;
  request.query = std::move(*pairs);
  for (path.remove_prefix(1); !path.empty(); path = split_at(path, '/').second) {
    auto segment = percent_decode(split_at(path, '/').first);
    if (!segment) return false;
    request.path.push_back(std::move(*segment));
  }
  return true;
}

void write_headers(const HttpMessage& message, bool has_length, Buffer& out) {
  for (const auto& [name, given] : message.headers) {
    std::string value = given;
    std::replace_if(
        value.begin(), value.end(), [](unsigned char c) { return c < ' ' || c == 0x7F; }, ' ');
    out.append(fmt::format("{}: {}\r\n", name, value));
  }
  if (has_length) out.append(fmt::format("content-length: {}\r\n", message.body.size()));
  out.append("\r\n");
}

}  // namespace

template <typename Message>
class HttpReader<Message>::Parser final
    : public beast_http::basic_parser<std::is_same_v<Message, HttpRequest>> {
 public:
  explicit Parser(Message& message) : message_(message) {}

 private:
  using Text = boost::beast::string_view;
  using Error = boost::beast::error_code;

  void on_request_impl(beast_http::verb, [[maybe_unused]] Text method, [[maybe_unused]] Text target,
                       int, Error& error) override {
    if constexpr (std::is_same_v<Message, HttpRequest>) {
      message_.method = method;
      // The decoded path and query take up to 32 times the size of the target.
      constexpr std::size_t kTargetMax = std::size_t{32} * 1024;
      if (target.size() > kTargetMax) {
        error = beast_http::error::header_limit;
        return;
      }
      message_.target = target;
      authority_ = take_authority(message_.target);
      if (!read_target(message_)) error = beast_http::error::bad_target;
    }
  }
  void on_response_impl([[maybe_unused]] int code, Text, int, Error&) override {
    if constexpr (std::is_same_v<Message, HttpResponse>) message_.status = code;
  }
  void on_field_impl(beast_http::field, Text name, Text value, Error& error) override {
    constexpr std::size_t kHeadersMax = 100;
    // Ignore trailer fields, because a proxy does not check them.
    if (head_done_) return;
    head_bytes_ += name.size() + value.size();
    if (head_bytes_ > kHttpHeadMax || message_.headers.size() >= kHeadersMax)
      error = beast_http::error::header_limit;
    std::string& joined = message_.headers[lower_case(std::string_view(name))];
    joined.append(joined.empty() ? "" : ", ").append(value);
  }
#if BOOST_VERSION >= 109000
  // Earlier versions pass trailer fields to on_field_impl().
  void on_trailer_field_impl(beast_http::field, Text, Text, Error&) override {}
#endif
  void on_header_impl(Error& error) override {
    head_done_ = true;
    if (!authority_.empty()) message_.headers["host"] = authority_;
    // A proxy could disagree about where such a message ends, which allows request smuggling.
    if (message_.headers.contains("transfer-encoding") && !this->chunked())
      error = beast_http::error::bad_transfer_encoding;
  }
  std::size_t on_body_impl(Text bytes, Error&) override {
    message_.body.append(bytes);
    return bytes.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text bytes, Error& error) override {
    return on_body_impl(bytes, error);
  }
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override {}
  void on_finish_impl(Error&) override {}

  Message& message_;
  std::string authority_;
  std::size_t head_bytes_ = 0;
  bool head_done_ = false;
};

template <typename Message>
HttpReader<Message>::HttpReader(std::uint64_t body_max)
    : parser_(std::make_unique<Parser>(message_)) {
  parser_->header_limit(kHttpHeadMax);
  parser_->body_limit(body_max);
}

template <typename Message>
HttpReader<Message>::~HttpReader() = default;

template <typename Message>
typename HttpReader<Message>::State HttpReader<Message>::read(Buffer& input, bool ended) {
  // Some clients send an empty line after a body (RFC 9112, 2.2).
  while (!parser_->got_some() && !input.empty() && (*input.data() == '\r' || *input.data() == '\n'))
    input.consume(1);
  boost::beast::error_code error;
  while (!error && !input.empty() && !parser_->is_done()) {
    // Beast 1.81 asserts that it never sees less than the five bytes of a last chunk twice.
    if (input.size() < 5 && *input.data() == '0' && parser_->is_header_done() && parser_->chunked())
      break;
    input.consume(parser_->put(boost::asio::const_buffer(input.data(), input.size()), error));
  }
  if (error == beast_http::error::need_more) {
    // Beast sets no bound to the line before a chunk.
    if (input.size() > kHttpHeadMax) return State::kHeadTooLarge;
    error = {};
  }
  if (!error && ended && !parser_->is_done()) {
    if (!parser_->got_some()) return State::kMalformed;
    parser_->put_eof(error);
  }
  if (error == beast_http::error::header_limit) return State::kHeadTooLarge;
  if (error == beast_http::error::body_limit) return State::kBodyTooLarge;
  if (error) return State::kMalformed;
  if (parser_->is_done()) return State::kComplete;
  return parser_->is_header_done() ? State::kBody : State::kHead;
}

template <typename Message>
std::optional<std::uint64_t> HttpReader<Message>::declared_length() const {
  const auto length = parser_->content_length();
  return length ? std::optional<std::uint64_t>(*length) : std::nullopt;
}

template <typename Message>
bool HttpReader<Message>::keeps_alive() const {
  return parser_->keep_alive();
}

template class HttpReader<HttpRequest>;
template class HttpReader<HttpResponse>;

void write_head(const HttpRequest& request, Buffer& out) {
  out.append(fmt::format("{} {} HTTP/1.1\r\n", request.method, request.target));
  write_headers(request, request.method != "GET", out);
}

void write_head(const HttpResponse& response, Buffer& out) {
  const std::string reason = obsolete_reason(static_cast<beast_http::status>(response.status));
  out.append(fmt::format("HTTP/1.1 {} {}\r\n", response.status, reason));
  write_headers(response, response.status != 204 && response.status != 304, out);
}

std::string http_date(std::int64_t seconds) {
  const std::time_t time = seconds;
  std::tm parts{};
  std::array<char, 40> text{};
  std::strftime(text.data(), text.size(), "%a, %d %b %Y %H:%M:%S GMT", ::gmtime_r(&time, &parts));
  return text.data();
}

}  // namespace leveret::server
