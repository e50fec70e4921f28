#include "server/tools/bench/client.h"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/tools/bench/error.h"

namespace leveret::bench {
namespace {

constexpr std::size_t kReadBytes = 256 * 1024;
// While it is set up, and for connections that do nothing else: thousands of them are cheap.
constexpr std::size_t kBlockingReadBytes = 16 * 1024;

template <typename Close>
[[noreturn]] void throw_closed(std::string_view what, std::string_view arguments) {
  Close close;
  protocol::decode(arguments, &close);
  throw BenchError("the broker closed the " + std::string(what) + ": " +
                   std::to_string(close.reply_code) + " " + std::string(close.reply_text));
}

}  // namespace

Client::Client(const Options& options, std::uint16_t channels)
    : address_(options.host + ":" + std::to_string(options.port)),
      timeout_ms_(options.timeout_seconds * 1000),
      read_bytes_(kBlockingReadBytes) {
  connect(options);
  using namespace protocol;
  output_.append(std::string_view("AMQP\0\0\x09\x01", 8));
  flush();
  await<ConnectionStart>();
  const auto send_on_0 = [this](const auto& method) {
    protocol::write_method(output_, ChannelId{0}, method);
    flush();
  };
  std::string response;
  response.append(1, '\0').append(options.user).append(1, '\0').append(options.password);
  send_on_0(ConnectionStartOk{
      .client_properties = {}, .mechanism = "PLAIN", .response = response, .locale = "en_US"});
  await<ConnectionTune>();
  send_on_0(ConnectionTuneOk{.channel_max = channels, .frame_max = kFrameMax, .heartbeat = 0});
  ConnectionOpen open;
  open.virtual_host = options.vhost;
  send_on_0(open);
  await<ConnectionOpenOk>();
  logged_in_ = true;
  call<ChannelOpen, ChannelOpenOk>({});
}

Client::~Client() {
  if (socket_ >= 0) ::close(socket_);
}

void Client::connect(const Options& options) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int code =
      ::getaddrinfo(options.host.c_str(), std::to_string(options.port).c_str(), &hints, &found);
  if (code != 0) {
    throw BenchError("cannot find the host " + options.host + ": " + ::gai_strerror(code));
  }
  int error = 0;
  for (const addrinfo* at = found; at != nullptr && socket_ < 0; at = at->ai_next) {
    socket_ = ::socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC, at->ai_protocol);
    if (socket_ >= 0 && ::connect(socket_, at->ai_addr, at->ai_addrlen) == 0) break;
    error = errno;
    if (socket_ >= 0) ::close(socket_);
    socket_ = -1;
  }
  ::freeaddrinfo(found);
  if (socket_ < 0) {
    throw BenchError("cannot connect to " + address_ + ": " + std::strerror(error));
  }
  const int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const timeval limit{options.timeout_seconds, 0};
  ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
}

void Client::lost(const char* how) const {
  throw BenchError("the connection to " + address_ + " was lost: " + how +
                   (logged_in_ ? "" : " (are user and password right?)"));
}

void Client::flush() {
  while (!write_output()) {
    pollfd wait{socket_, POLLOUT, 0};
    if (::poll(&wait, 1, timeout_ms_) == 0) {
      throw BenchError(address_ + " stopped reading, and the write timed out");
    }
  }
}

void Client::set_blocking(bool blocking) {
  const int flags = ::fcntl(socket_, F_GETFL);
  ::fcntl(socket_, F_SETFL, blocking ? flags & ~O_NONBLOCK : flags | O_NONBLOCK);
  read_bytes_ = blocking ? kBlockingReadBytes : kReadBytes;
}

void Client::close() {
  set_blocking(true);
  protocol::ConnectionClose close;
  constexpr std::uint16_t kReplySuccess = 200;
  close.reply_code = kReplySuccess;
  protocol::write_method(output_, ChannelId{0}, close);
  flush();
  await<protocol::ConnectionCloseOk>();
}

bool Client::write_output() {
  while (!output_.empty()) {
    const std::size_t n = write_some(output_.view());
    if (n == 0) return false;
    output_.consume(n);
  }
  return true;
}

std::size_t Client::write_some(std::string_view bytes) {
  for (;;) {
    const ssize_t n = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n >= 0) return static_cast<std::size_t>(n);
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return 0;
    // What the broker said last tells more than this error.
    while (read()) for_each_frame([](const protocol::Frame&) {});
    lost(std::strerror(errno));
  }
}

bool Client::read() {
  for (;;) {
    const ssize_t n = ::recv(socket_, input_.prepare(read_bytes_), read_bytes_, 0);
    if (n > 0) {
      input_.commit(static_cast<std::size_t>(n));
      return true;
    }
    if (n == 0) lost("closed by the broker");
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return false;
    lost(std::strerror(errno));
  }
}

bool Client::next_frame(protocol::Frame* frame) {
  protocol::AmqpError error;
  const auto cut = parser_.next(input_.view(), frame, &error);
  if (cut.status == protocol::FrameParser::Status::kNeedMore) return false;
  if (cut.status == protocol::FrameParser::Status::kError) {
    throw BenchError("the broker sent an invalid AMQP frame");
  }
  if (frame->type != 1) return true;
  const std::uint32_t method = method_of(*frame);
  if (method == kMethod<protocol::ConnectionClose>) {
    throw_closed<protocol::ConnectionClose>("connection", frame->payload.substr(4));
  }
  if (method == kMethod<protocol::ChannelClose>) {
    throw_closed<protocol::ChannelClose>("channel", frame->payload.substr(4));
  }
  return true;
}

void Client::await(std::uint16_t class_id, std::uint16_t method_id,
                   const std::function<void(std::string_view)>& f) {
  const std::uint32_t wanted = std::uint32_t{class_id} << 16 | method_id;
  protocol::Frame frame;
  for (;;) {
    if (!next_frame(&frame)) {
      if (!read()) throw BenchError("no answer from " + address_ + " in time");
      continue;
    }
    const bool found = method_of(frame) == wanted;
    if (found) f(frame.payload.substr(4));
    input_.consume(frame.payload.size() + protocol::kFrameOverhead);
    if (found) return;
  }
}

}  // namespace leveret::bench
