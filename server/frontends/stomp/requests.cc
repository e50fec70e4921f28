#include "server/frontends/stomp/requests.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "config/model/router_binding.h"
#include "config/model/setting_table.h"
#include "config/rabbitmq/subscription_queues.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "server/core/clients/names.h"

namespace leveret::server::stomp {
namespace {

constexpr std::string_view kSubscriptionQueuePrefix = "stomp-subscription-";
constexpr std::string_view kConsumerTimeoutHeader = "x-consumer-timeout";

std::optional<double> read_fraction(std::string_view text) {
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// Headers have no types. If the guess is wrong, the broker's check of the argument says so.
void add_typed_argument(const wire::Header& header, protocol::FieldTableBuilder* arguments) {
  const auto [name, value] = header;
  using Form = config::ValueRule::Form;
  const config::Setting* row = config::find_queue_argument(name);
  const Form form = row == nullptr ? Form::kAny : row->value.form;
  const bool is_text = form == Form::kName || form == Form::kField;
  const bool is_true = value == "true" || value == "True";
  if (const auto number = whole_number<std::int64_t>(value); number && !is_text) {
    arguments->int64(name, *number);
  } else if (const auto rate = read_fraction(value); rate && form == Form::kRate) {
    arguments->real(name, *rate);
  } else if (!is_text && (is_true || value == "false" || value == "False")) {
    arguments->boolean(name, is_true);
  } else {
    arguments->string(name, value);
  }
}

// Changes those flags of out->declaration that the frame names.
wire::MaybeError read_queue_headers(const wire::Frame& frame, QueueRequest* out) {
  protocol::FieldTableBuilder arguments;
  for (const wire::Header& header : frame.headers) {
    out->is_specific |=
        header.name == "durable" || header.name == "auto-delete" || header.name == "exclusive";
    if (!header.name.starts_with("x-") || header.name == kConsumerTimeoutHeader ||
        config::find_queue_argument(header.name) == nullptr)
      continue;
    out->is_specific = true;
    add_typed_argument(header, &arguments);
  }
  QueueDeclaration& wanted = out->declaration;
  wanted.arguments = arguments.take();
  if (auto error = frame.read_flag("durable", &wanted.durable)) return error;
  if (auto error = frame.read_flag("auto-delete", &wanted.auto_delete)) return error;
  return frame.read_flag("exclusive", &wanted.exclusive);
}

// The queue of a subscription to a topic or an exchange.
wire::MaybeError read_subscription_queue(const wire::Frame& frame, SubscribeRequest* out) {
  QueueDeclaration& wanted = out->queue.declaration;
  if (auto error = read_durable_flag(frame, &wanted.durable)) return error;
  const std::string_view name = frame.find("x-queue-name").value_or("");
  if (auto error = wire::check_name("x-queue-name", name, protocol::kShortStringMax)) return error;
  out->owns_queue = name.empty();
  wanted.auto_delete = true;
  // Nobody can resume such a subscription. As an exclusive queue, it is deleted even if the
  // connection ends before its consumer has started.
  wanted.exclusive = out->owns_queue && !wanted.durable;
  if (!out->owns_queue) {
    wanted.name = name;
  } else if (!wanted.durable) {
    wanted.name = random_name(kSubscriptionQueuePrefix);
  } else if (out->has_id) {
    // Stored queues have these names, so the formula must never change.
    const std::string identity = out->id + '\0' + std::string(*frame.find("destination"));
    wanted.name =
        std::string(kSubscriptionQueuePrefix) + encode_base64url(sha256(identity)).substr(0, 22);
    out->rabbitmq_queue = config::rabbitmq_stomp_queue(out->destination.key, out->id);
  } else {
    return wire::Error{"Missing Header", "A durable subscription needs the header 'id'."};
  }
  return read_queue_headers(frame, &out->queue);
}

wire::MaybeError add_stream_offset(const wire::Header& header,
                                   protocol::FieldTableBuilder* arguments) {
  const auto [word, value] = split_at(header.value, '=');
  const auto number = whole_number<std::int64_t>(value);
  if (word == header.value) {
    add_typed_argument(header, arguments);
  } else if (word == "offset" && number >= 0) {
    arguments->int64(header.name, *number);
  } else if (word == "timestamp" && number >= 0) {
    arguments->timestamp(header.name, static_cast<std::uint64_t>(*number));
  } else {
    return wire::invalid_header(header.name, header.value,
                                "first, last, next, resume, offset=N, timestamp=SECONDS or an age");
  }
  return std::nullopt;
}

wire::MaybeError read_consumer_arguments(const wire::Frame& frame, SubscribeRequest* out) {
  protocol::FieldTableBuilder arguments;
  for (const wire::Header& header : frame.headers) {
    if (header.name == "x-stream-offset") {
      if (auto error = add_stream_offset(header, &arguments)) return error;
    } else if (header.name == "x-stream-filter") {
      std::string values;
      for (const std::string& value : split_words(header.value, ","))
        protocol::append_array_string(values, value);
      arguments.array(header.name, values);
    } else if (header.name == "x-stream-match-unfiltered" || header.name == "x-priority" ||
               header.name == kConsumerTimeoutHeader) {
      add_typed_argument(header, &arguments);
    }
  }
  if (frame.find("selector") && frame.find(config::kRuleArgument))
    return wire::Error{"Invalid header", "Send either 'selector' or 'x-rule', but not both."};
  // As in JMS, an empty selector selects everything.
  const std::string_view rule =
      frame.find("selector").value_or(frame.find(config::kRuleArgument).value_or(""));
  if (!rule.empty()) out->selector = rule;
  if (out->selector && !out->owns_queue) arguments.string(config::kRuleArgument, rule);
  out->consumer_arguments = arguments.take();
  return std::nullopt;
}

wire::MaybeError read_delivery_terms(const wire::Frame& frame, SubscribeRequest* out) {
  const std::string_view ack = frame.find("ack").value_or("auto");
  if (ack == "client") {
    out->ack = AckMode::kClient;
  } else if (ack == "client-individual") {
    out->ack = AckMode::kClientIndividual;
  } else if (ack != "auto") {
    return wire::invalid_header("ack", ack, "auto, client or client-individual");
  }
  const std::string_view prefetch = frame.find("prefetch-count").value_or("0");
  const auto count = wire::header_number(prefetch);
  if (!count) return wire::invalid_header("prefetch-count", prefetch, "a number from 0 to 65535");
  out->prefetch = static_cast<std::uint16_t>(std::min<std::uint64_t>(*count, UINT16_MAX));
  return std::nullopt;
}

}  // namespace

wire::MaybeError read_queue_request(const wire::Frame& frame, const std::string& name,
                                    QueueRequest* out) {
  out->declaration.name = name;
  out->declaration.durable = true;
  return read_queue_headers(frame, out);
}

wire::MaybeError read_durable_flag(const wire::Frame& frame, bool* durable) {
  if (auto error = frame.read_flag("persistent", durable)) return error;
  return frame.read_flag("durable", durable);
}

wire::MaybeError read_subscribe_request(const wire::Frame& frame, std::string_view topic_exchange,
                                        SubscribeRequest* out) {
  if (auto error = wire::read_destination(frame, topic_exchange, &out->destination)) return error;
  if (out->destination.kind == wire::Destination::Kind::kReplyQueue) {
    return wire::Error{"Invalid destination",
                       "A /reply-queue/ destination can be used only in a SEND frame."};
  }
  const auto id = frame.find("id");
  out->has_id = id.has_value();
  out->destination_header = *frame.find("destination");
  out->id = id.value_or(*frame.find("destination"));
  if (auto error = wire::check_name(id ? "id" : "destination", out->id, wire::kIdBytesMax))
    return error;
  if (auto error = read_delivery_terms(frame, out)) return error;
  if (auto error = out->needs_binding()
                       ? read_subscription_queue(frame, out)
                       : read_queue_request(frame, out->destination.key, &out->queue))
    return error;
  // The stream would refuse this consumer only after it has been created.
  if (frame.find("x-queue-type") == "stream" &&
      (out->ack == AckMode::kAuto || out->prefetch == 0)) {
    return wire::Error{"Invalid header",
                       "A subscription to a stream needs prefetch-count, and ack:client or "
                       "ack:client-individual."};
  }
  return read_consumer_arguments(frame, out);
}

}  // namespace leveret::server::stomp
