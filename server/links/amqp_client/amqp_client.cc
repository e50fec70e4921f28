#include "server/links/amqp_client/amqp_client.h"

#include <algorithm>
#include <utility>

#include "protocol/frame_encoder.h"
#include "protocol/properties.h"

namespace leveret::server {

AmqpClient::AmqpClient(ClientStream stream, const Greeting& greeting)
    : stream_(std::move(stream)), heartbeat_(std::chrono::seconds(greeting.heartbeat_s)) {
  stream_.output().append("AMQP\0\0\x09\x01", 8);
  const Event first = wait();
  const auto start = first.as<protocol::ConnectionStart>();
  if (!start) throw std::runtime_error("expected connection.start");
  const auto broker = start->server_properties.find("broker");
  peer_is_leveret_ = broker && broker->string() == "Leveret";
  protocol::FieldTableBuilder capabilities;
  for (const char* name : {"publisher_confirms", "basic.nack", "consumer_cancel_notify",
                           "connection.blocked", "authentication_failure_close"}) {
    capabilities.boolean(name, true);
  }
  protocol::FieldTableBuilder about;
  about.string("product", "Leveret")
      .string("version", LEVERET_VERSION)
      .string("connection_name", greeting.name)
      .table("capabilities", capabilities.bytes());
  const auto tune =
      call(protocol::ConnectionStartOk{protocol::FieldTable(about.bytes()), greeting.mechanism,
                                       greeting.response, "en_US"})
          .as<protocol::ConnectionTune>();
  if (!tune) throw std::runtime_error("expected connection.tune");
  if (tune->frame_max != 0)
    parser_.set_frame_max(std::clamp<std::uint32_t>(tune->frame_max, protocol::kFrameMin,
                                                    16 * protocol::kFrameMaxDefault));
  send(protocol::ConnectionTuneOk{1, parser_.frame_max(), greeting.heartbeat_s});
  call(protocol::ConnectionOpen{greeting.vhost, "", false});
  open_channel();
}

void AmqpClient::publish(const protocol::BasicPublish& method, std::string_view properties,
                         std::string_view body) {
  if (properties.size() + protocol::kContentHeaderFixedBytes > parser_.frame_max())
    throw std::invalid_argument("the properties of the message are larger than frame_max");
  send(method);
  protocol::write_content_header(stream_.output(), kChannel, body.size(), properties);
  protocol::write_body(stream_.output(), kChannel, body, parser_.frame_max());
}

AmqpClient::Event AmqpClient::wait() {
  for (const ClientStream::Deadline until = stream_.deadline();;) {
    if (std::optional<Event> event = next()) return std::move(*event);
    stream_.receive(until);
    last_received_at_ = std::chrono::steady_clock::now();
  }
}

void AmqpClient::close() {
  send(protocol::ConnectionClose{200, "", 0, 0});
  while (!wait().as<protocol::ConnectionCloseOk>()) {
  }
}

void AmqpClient::try_close(std::chrono::milliseconds time) {
  stream_.set_timeout({time});
  try {
    close();
  } catch (const std::runtime_error&) {
    // The socket is closed with this object, and that ends the connection too.
    return;
  }
}

bool AmqpClient::exchange(bool reads) {
  const auto now = std::chrono::steady_clock::now();
  const bool has_heartbeats = heartbeat_.count() > 0;
  if (has_heartbeats && now - last_heartbeat_at_ >= heartbeat_ / 2 && stream_.output().empty()) {
    protocol::write_heartbeat(stream_.output());
    last_heartbeat_at_ = now;
  }
  const bool received = stream_.exchange(reads);
  if (received || !reads) last_received_at_ = now;
  if (has_heartbeats && now - last_received_at_ > 3 * heartbeat_)
    throw std::runtime_error("missed heartbeats");
  return received;
}

std::optional<AmqpClient::Event> AmqpClient::next() {
  while (true) {
    protocol::Frame frame;
    protocol::AmqpError error;
    const auto cut = parser_.next(stream_.input().view(), &frame, &error);
    if (cut.status == protocol::FrameParser::Status::kNeedMore) {
      if (stream_.ended()) throw std::runtime_error("the broker has closed the connection");
      return std::nullopt;
    }
    if (cut.status == protocol::FrameParser::Status::kError || !protocol::well_formed(frame))
      throw std::runtime_error("the answer is not AMQP 0-9-1");
    // `frame` stays valid, because consumed bytes are not overwritten before the next read.
    stream_.input().consume(cut.consumed);
    if (take(frame)) return std::exchange(event_, {});
  }
}

bool AmqpClient::take(const protocol::Frame& frame) {
  using protocol::FrameType;
  const auto type = static_cast<FrameType>(frame.type);
  if (type == FrameType::kHeartbeat) return false;
  if (type == FrameType::kMethod) return handle_method(frame.payload);
  if (expected_ != (type == FrameType::kHeader ? Expected::kHeader : Expected::kBody))
    throw std::runtime_error("content is out of order");
  if (type == FrameType::kHeader) {
    const protocol::ContentHeader header = protocol::parse_content_header(frame.payload).value();
    body_size_ = header.body_size;
    event_.properties = header.properties;
  } else {
    event_.body += frame.payload;
  }
  if (body_size_ > protocol::kBodySizeMax || event_.body.size() > body_size_)
    throw std::runtime_error("a body is too large");
  expected_ = event_.body.size() == body_size_ ? Expected::kMethod : Expected::kBody;
  return expected_ == Expected::kMethod;
}

bool AmqpClient::handle_method(std::string_view payload) {
  Event method{protocol::load_u32(payload.data()), std::string(payload.substr(4)), "", ""};
  if (protocol::check_arguments(method.id >> 16, method.id & UINT16_MAX, method.arguments) !=
      protocol::WireError::kNone)
    throw std::runtime_error("a method is malformed");
  if (const auto closing = method.as<protocol::ConnectionClose>())
    throw AmqpRefusal(closing->reply_code, closing->reply_text);
  if (const auto closing = method.as<protocol::ChannelClose>()) {
    send(protocol::ChannelCloseOk{});
    throw AmqpRefusal(closing->reply_code, closing->reply_text);
  }
  if (method.as<protocol::ConnectionBlocked>() || method.as<protocol::ConnectionUnblocked>()) {
    blocked_ = method.as<protocol::ConnectionBlocked>().has_value();
    return false;
  }
  if (expected_ != Expected::kMethod) throw std::runtime_error("content is cut off");
  if (method.as<protocol::BasicDeliver>() || method.as<protocol::BasicGetOk>() ||
      method.as<protocol::BasicReturn>())
    expected_ = Expected::kHeader;
  event_ = std::move(method);
  return expected_ == Expected::kMethod;
}

}  // namespace leveret::server
