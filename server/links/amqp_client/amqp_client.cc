#include "server/links/amqp_client/amqp_client.h"

#include <algorithm>
#include <utility>

#include "protocol/frame_encoder.h"
#include "protocol/link_headers.h"
#include "protocol/properties.h"

namespace leveret::server {

AmqpClient::AmqpClient(ClientStream stream, Greeting greeting, Login login)
    : stream_(std::move(stream)),
      greeting_(std::move(greeting)),
      answer_due_at_(stream_.deadline()) {
  stream_.output().append("AMQP\0\0\x09\x01", 8);
  if (login == Login::kRequest) return;
  for (const ClientStream::Deadline until = stream_.deadline(); has_requests();) {
    stream_.receive(until);
    if (next()) throw std::runtime_error("expected channel.open-ok");
  }
  stream_.flush();
}

void AmqpClient::continue_login(const Event& method) {
  if (!greeting_) return;
  if (next_login_method_ == protocol::ConnectionStart::method_id) {
    answer_start(method.expect<protocol::ConnectionStart>(), *greeting_);
    next_login_method_ = protocol::ConnectionTune::method_id;
  } else if (next_login_method_ == protocol::ConnectionTune::method_id) {
    const auto tune = method.expect<protocol::ConnectionTune>();
    const std::uint16_t channels = tune.channel_max == 1 ? kChannel.value : kSideChannel.value;
    if (tune.frame_max != 0)
      frame_max_ = std::clamp<std::uint32_t>(tune.frame_max, protocol::kFrameMin, kFrameBytesMax);
    // RabbitMQ sends large properties in one frame, whatever size was agreed.
    parser_.set_frame_max(kFrameBytesMax);
    send(protocol::ConnectionTuneOk{channels, frame_max_, greeting_->heartbeat_s});
    send(protocol::ConnectionOpen{greeting_->vhost, "", false});
    next_login_method_ = protocol::ConnectionOpenOk::method_id;
  } else {
    method.expect<protocol::ConnectionOpenOk>();
    heartbeat_ = std::chrono::seconds(greeting_->heartbeat_s);
    last_received_at_ = last_heartbeat_at_ = std::chrono::steady_clock::now();
    greeting_.reset();
    request(protocol::ChannelOpen{});
  }
}

void AmqpClient::answer_start(const protocol::ConnectionStart& start, const Greeting& greeting) {
  peer_is_leveret_ = start.server_properties.get("broker").string() == "Leveret";
  peer_takes_trailers_ = start.server_properties.find(protocol::kTrailersCapability).has_value();
  if (const auto name = start.server_properties.find("cluster_name"))
    peer_cluster_name_ = name->string().value_or("");
  protocol::FieldTableBuilder capabilities;
  for (const char* name :
       {"publisher_confirms", "basic.nack", "consumer_cancel_notify", "connection.blocked",
        "authentication_failure_close", "leveret.confirm_duplicates"}) {
    capabilities.boolean(name, true);
  }
  for (const char* name : greeting.capabilities) capabilities.boolean(name, true);
  protocol::FieldTableBuilder about;
  about.string("product", "Leveret")
      .string("version", LEVERET_VERSION)
      .string("connection_name", greeting.name)
      .table("capabilities", capabilities.bytes());
  send(protocol::ConnectionStartOk{protocol::FieldTable(about.bytes()), greeting.mechanism,
                                   greeting.response, "en_US"});
}

void AmqpClient::add_request(ChannelId channel, Request added) {
  if (!has_requests()) answer_due_at_ = stream_.deadline();
  requests_of(channel).push_back(std::move(added));
}

void AmqpClient::take_refusal(ChannelId channel, const protocol::ChannelClose& closing) {
  send(protocol::ChannelCloseOk{}, channel);
  std::list<Request> dropped = std::exchange(requests_of(channel), {});
  if (dropped.empty() || !dropped.front().on_refusal)
    throw AmqpRefusal(closing.reply_code, closing.reply_text);
  const auto report = [refusal = AmqpRefusal(closing.reply_code, closing.reply_text),
                       on_refusal = std::move(dropped.front().on_refusal)](const Event&) {
    on_refusal(refusal);
  };
  request(protocol::ChannelOpen{}, report, {}, channel);
}

void AmqpClient::publish(const protocol::BasicPublish& method, std::string_view properties,
                         std::string_view body) {
  if (properties.size() + protocol::kContentHeaderFixedBytes > frame_max_)
    throw std::invalid_argument("the properties of the message are larger than frame_max");
  send(method);
  protocol::write_content_header(stream_.output(), kChannel, body.size(), properties);
  protocol::write_body(stream_.output(), kChannel, body, frame_max_);
}

AmqpClient::Event AmqpClient::wait() {
  for (const ClientStream::Deadline until = stream_.deadline();;) {
    if (std::optional<Event> event = next()) return std::move(*event);
    stream_.receive(until);
    last_received_at_ = std::chrono::steady_clock::now();
  }
}

void AmqpClient::begin_close() {
  for (std::list<Request>& requests : requests_) requests.clear();
  send(protocol::ConnectionClose{200, "", 0, 0});
}

void AmqpClient::close() {
  begin_close();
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
  if (has_heartbeats && now - last_heartbeat_at_ >= heartbeat_ / 2) {
    if (stream_.output().empty()) protocol::write_heartbeat(stream_.output());
    last_heartbeat_at_ = now;
  }
  const bool received = stream_.exchange(reads);
  if (received || !reads) last_received_at_ = now;
  if (has_heartbeats && now - last_received_at_ > 3 * heartbeat_)
    throw std::runtime_error("missed heartbeats");
  // An answer may be behind deliveries that take long to arrive, or that are not being read.
  if (std::exchange(progressed_, false) || !reads) answer_due_at_ = stream_.deadline();
  if (has_requests() && !received && now >= answer_due_at_) throw TimedOut("no answer in time");
  return received;
}

ClientStream::Deadline AmqpClient::due_at() const {
  const auto answer = has_requests() ? answer_due_at_ : ClientStream::Deadline::max();
  return heartbeat_.count() > 0 ? std::min(answer, last_heartbeat_at_ + heartbeat_ / 2) : answer;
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

bool AmqpClient::next_delivery(Delivery* delivery) {
  using protocol::FrameType;
  constexpr std::uint32_t kDeliverId =
      std::uint32_t{protocol::BasicDeliver::class_id} << 16 | protocol::BasicDeliver::method_id;
  std::string_view rest = stream_.input().view();
  protocol::Frame frame;
  protocol::AmqpError error;
  const auto cut_frame = [&](FrameType type) {
    const auto cut = parser_.next(rest, &frame, &error);
    rest.remove_prefix(cut.consumed);
    return cut.status == protocol::FrameParser::Status::kFrame &&
           static_cast<FrameType>(frame.type) == type && ChannelId{frame.channel} == kChannel &&
           protocol::well_formed(frame);
  };
  if (expected_ != Expected::kMethod || !cut_frame(FrameType::kMethod) ||
      protocol::load_u32(frame.payload.data()) != kDeliverId ||
      protocol::decode(frame.payload.substr(4), &delivery->method) != protocol::WireError::kNone ||
      !cut_frame(FrameType::kHeader))
    return false;
  const protocol::ContentHeader header = protocol::parse_content_header(frame.payload).value();
  if (header.body_size == 0 || !cut_frame(FrameType::kBody) ||
      frame.payload.size() != header.body_size)
    return false;
  delivery->properties = header.properties;
  delivery->body = frame.payload;
  stream_.input().consume(stream_.input().size() - rest.size());
  progressed_ = true;
  return true;
}

bool AmqpClient::take(const protocol::Frame& frame) {
  using protocol::FrameType;
  const auto type = static_cast<FrameType>(frame.type);
  if (type == FrameType::kHeartbeat) return false;
  progressed_ = true;
  if (type == FrameType::kMethod) return handle_method(ChannelId{frame.channel}, frame.payload);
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

bool AmqpClient::handle_method(ChannelId channel, std::string_view payload) {
  Event method{protocol::load_u32(payload.data()), std::string(payload.substr(4)), "", ""};
  if (protocol::check_arguments(method.id >> 16, method.id & UINT16_MAX, method.arguments) !=
      protocol::WireError::kNone)
    throw std::runtime_error("a method is malformed");
  if (const auto closing = method.as<protocol::ConnectionClose>()) {
    send(protocol::ConnectionCloseOk{});
    throw AmqpRefusal(closing->reply_code, closing->reply_text);
  }
  if (const auto closing = method.as<protocol::ChannelClose>()) {
    take_refusal(channel, *closing);
    return false;
  }
  if (method.as<protocol::ConnectionBlocked>() || method.as<protocol::ConnectionUnblocked>()) {
    blocked_ = method.as<protocol::ConnectionBlocked>().has_value();
    return false;
  }
  if (greeting_) {
    continue_login(method);
    return false;
  }
  const bool has_content = method.as<protocol::BasicDeliver>() ||
                           method.as<protocol::BasicGetOk>() || method.as<protocol::BasicReturn>();
  std::list<Request>& requests = requests_of(channel);
  if (!requests.empty() && !has_content && !method.as<protocol::BasicCancel>()) {
    const OnAnswer on_answer = std::move(requests.front().on_answer);
    requests.pop_front();
    if (on_answer) on_answer(method);
    return false;
  }
  if (channel == kSideChannel) return false;
  if (expected_ != Expected::kMethod) throw std::runtime_error("content is cut off");
  if (has_content) expected_ = Expected::kHeader;
  event_ = std::move(method);
  return expected_ == Expected::kMethod;
}

}  // namespace leveret::server
