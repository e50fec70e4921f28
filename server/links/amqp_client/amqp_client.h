#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "protocol/frame_parser.h"
#include "protocol/methods.h"
#include "server/runtime/net/client_stream.h"

namespace leveret::server {

// The broker has closed the channel or the connection; what() is its text.
struct AmqpRefusal : std::runtime_error {
  AmqpRefusal(std::uint16_t number, std::string_view text)
      : std::runtime_error(std::string(text)), code(static_cast<protocol::ReplyCode>(number)) {}

  protocol::ReplyCode code;
};

// An AMQP connection with one channel, for a thread that may block. Failures are thrown as
// std::runtime_error.
class AmqpClient {
 public:
  struct Greeting {
    std::string vhost;
    std::string name;  // of the connection, as operators see it
    std::string mechanism = "PLAIN";
    std::string response = {};
    std::uint16_t heartbeat_s = 0;
  };
  // A method, with its content if it has any.
  struct Event {
    // Decodes the event if it is a `Method`. The result has views into this event.
    template <typename Method>
    std::optional<Method> as() const {
      if (id != (std::uint32_t{Method::class_id} << 16 | Method::method_id)) return std::nullopt;
      Method method;
      protocol::decode(arguments, &method);
      return method;
    }

    std::uint32_t id = 0;
    std::string arguments, properties, body;
  };

  // Logs in and opens the channel.
  AmqpClient(ClientStream stream, const Greeting& greeting);

  // send() and publish() only append to the output buffer.
  template <typename Method>
  void send(const Method& method) {
    const bool of_connection = Method::class_id == protocol::ConnectionOpen::class_id;
    protocol::write_method(stream_.output(), of_connection ? ChannelId{0} : kChannel, method);
  }
  // Throws std::invalid_argument if the properties do not fit a frame.
  void publish(const protocol::BasicPublish& method, std::string_view properties,
               std::string_view body);
  template <typename Method>
  Event call(const Method& method) {
    send(method);
    return wait();
  }
  Event wait();
  // Opens the channel again after an AmqpRefusal has closed it.
  void open_channel() { call(protocol::ChannelOpen{}); }
  // Returns when the broker has handled all that was sent.
  void close();
  // As close(), but waits at most `time` for each answer and ignores failures.
  void try_close(std::chrono::milliseconds time);

  // These two never wait, so one thread can serve several clients. exchange() does the socket I/O
  // (see ClientStream::exchange()) and handles heartbeats. next() returns the next complete event.
  bool exchange(bool reads);
  std::optional<Event> next();
  ClientStream& stream() { return stream_; }
  bool blocked() const { return blocked_; }
  bool peer_is_leveret() const { return peer_is_leveret_; }

 private:
  static constexpr ChannelId kChannel{1};
  enum class Expected : std::uint8_t { kMethod, kHeader, kBody };

  // Returns true if event_ is now complete and has to be returned to the caller.
  bool take(const protocol::Frame& frame);
  bool handle_method(std::string_view payload);

  ClientStream stream_;
  protocol::FrameParser parser_;
  Event event_;
  Expected expected_ = Expected::kMethod;
  std::uint64_t body_size_ = 0;
  bool blocked_ = false;
  bool peer_is_leveret_ = false;
  std::chrono::milliseconds heartbeat_{0};
  std::chrono::steady_clock::time_point last_received_at_, last_heartbeat_at_;
};

}  // namespace leveret::server
