#pragma once

#include <cstdint>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>
#include <utility>

#include "protocol/frame_encoder.h"
#include "protocol/frame_parser.h"
#include "protocol/methods.h"
#include "protocol/properties.h"

namespace leveret::server {

// One connection with one channel, over a blocking socket.
class WireClient {
 public:
  explicit WireClient(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    log_in();
  }
  // Takes a socket that is connected.
  struct Connected {
    int socket;
  };
  explicit WireClient(Connected connected) : socket_(connected.socket) { log_in(); }
  void log_in() {
    const timeval patience{60, 0};
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    send(std::string_view("AMQP\0\0\x09\x01", 8));
    expect<protocol::ConnectionStart>();
    protocol::ConnectionStartOk start;
    start.mechanism = "PLAIN";
    start.response = std::string_view("\0guest\0guest", 12);
    start.locale = "en_US";
    call(0, start);
    const auto tune = expect<protocol::ConnectionTune>();
    protocol::ConnectionTuneOk tuned;
    tuned.channel_max = tune.channel_max;
    tuned.frame_max = tune.frame_max;
    call(0, tuned);
    protocol::ConnectionOpen open;
    open.virtual_host = "/";
    call(0, open);
    expect<protocol::ConnectionOpenOk>();
    call(1, protocol::ChannelOpen{});
    expect<protocol::ChannelOpenOk>();
  }
  ~WireClient() { ::close(socket_); }
  WireClient(const WireClient&) = delete;
  WireClient& operator=(const WireClient&) = delete;

  void declare(std::string_view queue) {
    protocol::QueueDeclare declare;
    declare.queue = queue;
    call(1, declare);
    expect<protocol::QueueDeclareOk>();
  }
  void consume(std::string_view queue) {
    protocol::BasicConsume consume;
    consume.queue = queue;
    consume.no_ack = true;
    call(1, consume);
    expect<protocol::BasicConsumeOk>();
  }
  void confirm() {
    call(1, protocol::ConfirmSelect{});
    expect<protocol::ConfirmSelectOk>();
  }
  void publish(std::string_view queue, std::string_view body, bool persistent = false) {
    protocol::BasicPublish publish;
    publish.routing_key = queue;
    Buffer out;
    protocol::write_method(out, ChannelId(1), publish);
    protocol::write_content_header(
        out, ChannelId(1), body.size(),
        persistent ? std::string_view("\x10\0\x02", 3) : std::string_view("\0\0", 2));
    protocol::write_body(out, ChannelId(1), body, 131072);
    send(out.view());
  }
  // Reads acks until this tag is covered by a multiple one.
  void expect_confirmed_up_to(std::uint64_t tag) {
    std::uint64_t confirmed = 0;
    while (confirmed < tag && !HasFailure()) confirmed = expect<protocol::BasicAck>().delivery_tag;
  }
  void expect_forced_close() {
    EXPECT_EQ(expect<protocol::ConnectionClose>().reply_code, 320);
    call(0, protocol::ConnectionCloseOk{});
  }
  std::string next_body() {
    expect<protocol::BasicDeliver>();
    const auto header = protocol::parse_content_header(read_frame().payload);
    std::string body;
    while (header && body.size() < header->body_size && !HasFailure()) {
      body += read_frame().payload;
    }
    return body;
  }

  template <class M>
  void call(std::uint16_t channel, const M& method) {
    Buffer out;
    protocol::write_method(out, ChannelId(channel), method);
    send(out.view());
  }
  // The next frame must be this method.
  template <class M>
  M expect() {
    const protocol::Frame frame = read_frame();
    M method;
    if (frame.type != 1 || frame.payload.size() < 4) {
      ADD_FAILURE() << "no method in place of " << M::name;
      return method;
    }
    const std::uint16_t class_id = protocol::load_u16(frame.payload.data());
    const std::uint16_t method_id = protocol::load_u16(frame.payload.data() + 2);
    EXPECT_EQ(protocol::method_name(class_id, method_id), M::name);
    if (class_id == M::class_id && method_id == M::method_id) {
      EXPECT_EQ(protocol::decode(frame.payload.substr(4), &method), protocol::WireError::kNone);
    }
    return method;
  }

 private:
  static bool HasFailure() { return testing::Test::HasFailure(); }

  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto n = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      ASSERT_GT(n, 0);
      bytes.remove_prefix(static_cast<std::size_t>(n));
    }
  }
  // The next frame, valid until another is read.
  protocol::Frame read_frame() {
    in_.consume(std::exchange(parsed_, 0));
    const protocol::FrameParser parser;
    protocol::Frame frame;
    protocol::AmqpError error;
    for (;;) {
      const auto result = parser.next(in_.view(), &frame, &error);
      EXPECT_NE(result.status, protocol::FrameParser::Status::kError);
      parsed_ = result.consumed;
      if (result.status != protocol::FrameParser::Status::kNeedMore) return frame;
      const auto n = ::recv(socket_, in_.prepare(65536), 65536, 0);
      EXPECT_GT(n, 0) << "no frame from the broker";
      if (n <= 0) return {};
      in_.commit(static_cast<std::size_t>(n));
    }
  }
  const int socket_;
  Buffer in_;
  std::size_t parsed_ = 0;
};

}  // namespace leveret::server
