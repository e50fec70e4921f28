#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/frame_parser.h"
#include "protocol/limits.h"
#include "protocol/methods.h"
#include "server/runtime/net/client_stream.h"

namespace leveret::server {

// The broker has closed the channel or the connection; what() is its text.
struct AmqpRefusal : std::runtime_error {
  AmqpRefusal(std::uint16_t number, std::string_view text)
      : std::runtime_error(std::string(text)), code(static_cast<protocol::ReplyCode>(number)) {}

  protocol::ReplyCode code;
};

// An AMQP connection, used by one thread. A tool blocks in call() and wait(). A link shares its
// thread, so it uses request(), exchange() and next(). Failures are thrown as std::runtime_error.
class AmqpClient {
 public:
  // Twice the highest limits.frame_max, which leaves space for the headers that links add.
  static constexpr std::uint32_t kFrameBytesMax = 32 * protocol::kFrameMaxDefault;

  struct Greeting {
    std::string vhost;
    std::string name;  // of the connection, as operators see it
    std::string mechanism = "PLAIN";
    std::string response = {};
    std::uint16_t heartbeat_s = 0;
    std::vector<const char*> capabilities = {};  // in addition to the usual ones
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
    template <typename Method>
    Method expect() const {
      if (const auto method = as<Method>()) return *method;
      throw std::runtime_error("the broker has answered with an unexpected method");
    }

    std::uint32_t id = 0;
    std::string arguments, properties, body;
  };

  // Views of a basic.deliver and its content.
  struct Delivery {
    protocol::BasicDeliver method;
    std::string_view properties, body;
  };

  using OnAnswer = std::function<void(const Event&)>;
  using OnRefusal = std::function<void(const AmqpRefusal&)>;
  enum class Login : std::uint8_t { kWait, kRequest };

  // Messages use this channel.
  static constexpr ChannelId kChannel{1};
  // For requests whose refusal must not end the consumer. The caller opens it.
  static constexpr ChannelId kSideChannel{2};

  // Logs in and opens kChannel. With kRequest, that is complete when has_requests() is false.
  AmqpClient(ClientStream stream, Greeting greeting, Login login = Login::kWait);

  // send(), request() and publish() only append to the output buffer.
  template <typename Method>
  void send(const Method& method, ChannelId channel = kChannel) {
    const bool of_connection = Method::class_id == protocol::ConnectionOpen::class_id;
    protocol::write_method(stream_.output(), of_connection ? ChannelId{0} : channel, method);
  }
  // next() calls one of the two functions, which may throw. A refusal drops the channel's later
  // requests, and opens it again for on_refusal. Without on_refusal, next() throws the refusal.
  template <typename Method>
  void request(const Method& method, OnAnswer on_answer = {}, OnRefusal on_refusal = {},
               ChannelId channel = kChannel) {
    send(method, channel);
    add_request(channel, {std::move(on_answer), std::move(on_refusal)});
  }
  bool has_requests() const { return greeting_ || !requests_[0].empty() || !requests_[1].empty(); }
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
  // Drops all requests and sends connection.close. The last event is then connection.close-ok.
  void begin_close();
  // Returns when the broker has handled all that was sent.
  void close();
  // As close(), but waits at most `time` for each answer and ignores failures.
  void try_close(std::chrono::milliseconds time);

  // These two never wait, so one thread can serve several clients. exchange() does the socket I/O
  // (see ClientStream::exchange()) and handles heartbeats. next() returns the next complete event.
  bool exchange(bool reads);
  std::optional<Event> next();
  // A shortcut that copies nothing, for a small delivery that is next and complete. The views are
  // valid until exchange(). False: nothing was taken, and next() has to be called.
  bool next_delivery(Delivery* delivery);
  // When exchange() has to run for a heartbeat or a timeout, even if the socket stays quiet.
  ClientStream::Deadline due_at() const;
  ClientStream& stream() { return stream_; }
  bool blocked() const { return blocked_; }
  bool peer_is_leveret() const { return peer_is_leveret_; }
  bool peer_takes_trailers() const { return peer_takes_trailers_; }
  const std::string& peer_cluster_name() const { return peer_cluster_name_; }
  std::uint32_t frame_max() const { return frame_max_; }

 private:
  struct Request {
    OnAnswer on_answer;
    OnRefusal on_refusal;
  };
  enum class Expected : std::uint8_t { kMethod, kHeader, kBody };

  // Returns true if event_ is now complete and has to be returned to the caller.
  bool take(const protocol::Frame& frame);
  bool handle_method(ChannelId channel, std::string_view payload);
  void continue_login(const Event& method);
  void answer_start(const protocol::ConnectionStart& start, const Greeting& greeting);
  std::list<Request>& requests_of(ChannelId channel) {
    return requests_[channel == kSideChannel ? 1 : 0];
  }
  void add_request(ChannelId channel, Request added);
  void take_refusal(ChannelId channel, const protocol::ChannelClose& closing);

  ClientStream stream_;
  protocol::FrameParser parser_;
  std::uint32_t frame_max_ = parser_.frame_max();  // for sending
  std::optional<Greeting> greeting_;               // until the connection is open
  std::uint16_t next_login_method_ = protocol::ConnectionStart::method_id;
  std::array<std::list<Request>, 2> requests_;
  ClientStream::Deadline answer_due_at_;
  bool progressed_ = false;  // a frame other than a heartbeat has come since the last exchange()
  std::string peer_cluster_name_;
  Event event_;
  Expected expected_ = Expected::kMethod;
  std::uint64_t body_size_ = 0;
  bool blocked_ = false;
  bool peer_is_leveret_ = false;
  bool peer_takes_trailers_ = false;
  std::chrono::milliseconds heartbeat_{0};
  std::chrono::steady_clock::time_point last_received_at_, last_heartbeat_at_;
};

}  // namespace leveret::server
