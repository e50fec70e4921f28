#include "server/tools/bench/consumer.h"

#include <algorithm>
#include <utility>

#include "protocol/properties.h"
#include "server/tools/bench/delivery.h"

namespace leveret::bench {

Consumer::Consumer(const Options& options, AckMode ack, OnMessage on_message)
    : client_(options),
      ack_(ack),
      write_each_(options.write_each),
      offset_(options.offset),
      on_message_(std::move(on_message)) {
  if (options.prefetch == 0 || ack == AckMode::kNone) return;
  protocol::BasicQos qos;
  qos.prefetch_count = options.prefetch;
  client_.call<protocol::BasicQos, protocol::BasicQosOk>(qos);
}

void Consumer::consume(const std::string& queue) {
  protocol::BasicConsume consume;
  protocol::FieldTableBuilder arguments;
  if (offset_) arguments.int64("x-stream-offset", static_cast<std::int64_t>(*offset_));
  consume.arguments = protocol::FieldTable(arguments.bytes());
  consume.queue = queue;
  consume.no_ack = ack_ == AckMode::kNone;
  client_.call<protocol::BasicConsume, protocol::BasicConsumeOk>(consume);
}

void Consumer::on_readable() {
  // Nothing new: what came with the last answer of the setting up is still here.
  client_.read();
  const std::uint64_t before = last_complete_;
  Delivery delivery;
  do {
    while (cut_delivery(client_.input(), &delivery)) {
      tag_ = delivery.tag;
      is_redelivered_ = delivery.redelivered;
      complete(delivery.body);
      client_.consume(delivery.bytes);
    }
  } while (client_.take_frame([this](const protocol::Frame& frame) { on_frame(frame); }));
  if (ack_ == AckMode::kMultiple && last_complete_ != before) acknowledge(last_complete_, true);
}

void Consumer::on_frame(const protocol::Frame& frame) {
  switch (static_cast<protocol::FrameType>(frame.type)) {
    case protocol::FrameType::kMethod:
      if (method_of(frame) == kMethod<protocol::BasicDeliver>) {
        on_deliver(frame.payload.substr(4));
      }
      return;
    case protocol::FrameType::kHeader:
      return on_header(frame.payload);
    case protocol::FrameType::kBody:
      return on_body(frame.payload);
    case protocol::FrameType::kHeartbeat:
      return;
  }
}

void Consumer::on_deliver(std::string_view arguments) {
  protocol::WireReader in(arguments);
  in.short_bytes();
  tag_ = in.longlong_uint();
  is_redelivered_ = (in.octet() & 1) != 0;
}

void Consumer::on_header(std::string_view payload) {
  const auto header = protocol::parse_content_header(payload);
  body_size_ = body_left_ = header ? header->body_size : 0;
  if (body_left_ == 0) complete({});
}

void Consumer::on_body(std::string_view part) {
  body_left_ -= std::min<std::uint64_t>(body_left_, part.size());
  if (on_message_ && part.size() < body_size_) {
    body_.append(part);
    if (body_left_ == 0) {
      complete(body_.view());
      body_.clear();
    }
  } else if (body_left_ == 0) {
    complete(part);
  }
}

void Consumer::complete(std::string_view body) {
  if (received() == limit_) return;
  last_complete_ = tag_;
  received_.store(received() + 1, std::memory_order_relaxed);
  if (is_redelivered_) redelivered_.store(redelivered() + 1, std::memory_order_relaxed);
  if (on_message_) on_message_(body, is_redelivered_);
  if (ack_ == AckMode::kEach) acknowledge(tag_, false);
}

void Consumer::acknowledge(std::uint64_t tag, bool multiple) {
  protocol::BasicAck ack;
  ack.delivery_tag = tag;
  ack.multiple = multiple;
  protocol::write_method(client_.output(), Client::kChannel, ack);
  if (write_each_) client_.write_output();
}

}  // namespace leveret::bench
