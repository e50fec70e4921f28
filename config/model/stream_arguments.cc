#include "config/model/stream_arguments.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <utility>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "config/model/setting_value.h"
#include "config/rule/parser.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

std::string stream_in_words(const ObjectName& stream) {
  return "queue '" + std::string(stream.name) + "' in vhost '" + std::string(stream.vhost) + "'";
}

Complaint read_stream_start(const protocol::FieldValue& value, StreamReading* out) {
  using Start = StreamReading::Start;
  const std::map<std::string_view, Start> words{{"first", Start::kOffset},
                                                {"last", Start::kLast},
                                                {"next", Start::kNext},
                                                {"resume", Start::kResume}};
  const std::string_view word = value.is_text() ? value.payload : std::string_view();
  if (const auto number = value.integer()) {
    out->start = value.type == 'T' ? Start::kTime : Start::kOffset;
    out->at =
        std::clamp<std::int64_t>(*number, 0, INT64_MAX / 1000) * (value.type == 'T' ? 1000 : 1);
  } else if (words.contains(word)) {
    out->start = words.at(word);
  } else if (const auto age = parse_stream_interval(word)) {
    out->start = Start::kAge;
    out->at = *age;
  } else {
    return {"{invalid_stream_offset_arg,{" + std::string(value.type_name()) + "," +
            erlang_text(value) + "}}"};
  }
  return {};
}

Complaint read_stream_filter(const protocol::FieldValue& value, StreamReading* out) {
  if (value.is_text()) out->filter.emplace(value.payload);
  for (const protocol::FieldValue& item : value.items()) {
    if (!item.is_text()) return unacceptable_type(item);
    out->filter.emplace(item.payload);
  }
  if (out->filter.size() > 1000) return config::quoted("expected 1000 values at most");
  return value.is_text() || value.array() ? Complaint() : unacceptable_type(value);
}

Complaint read_stream_argument(std::string_view name, const protocol::FieldValue& value,
                               StreamReading* out) {
  if (name == "x-stream-offset") return read_stream_start(value, out);
  if (name == "x-stream-filter") return read_stream_filter(value, out);
  if (name == "x-stream-match-unfiltered") {
    out->match_unfiltered = value.boolean().value_or(false);
    return value.boolean() ? Complaint() : unacceptable_type(value);
  }
  if (name != kRuleArgument) return {};
  if (!value.is_text()) return unacceptable_type(value);
  Complaint complaint;
  if (auto parsed = rule::parse(value.payload, &complaint.term))
    out->rule = std::make_shared<rule::Expression>(std::move(*parsed));
  return complaint;
}

}  // namespace

std::optional<std::int64_t> parse_stream_interval(std::string_view text) {
  constexpr std::int64_t kDayMs = 86'400'000;
  constexpr std::array<std::int64_t, 6> kUnitsMs{365 * kDayMs, 30 * kDayMs, kDayMs,
                                                 3'600'000,    60'000,      1000};
  const std::size_t unit = text.empty() ? text.npos : std::string_view("YMDhms").find(text.back());
  const std::int64_t count =
      whole_number<std::int64_t>(text.substr(0, text.size() - 1)).value_or(0);
  if (unit == text.npos || count <= 0) return std::nullopt;
  return std::min(count, 100 * kUnitsMs[0] / kUnitsMs[unit]) * kUnitsMs[unit];
}

std::optional<protocol::AmqpError> parse_stream_reading(const ObjectName& stream,
                                                        protocol::FieldTable arguments,
                                                        StreamReading* out) {
  for (const auto& [name, value] : arguments) {
    const Complaint complaint = read_stream_argument(name, value, out);
    if (complaint.empty() && name != "x-priority" && name != "x-cancel-on-ha-failover") continue;
    return precondition_error(
        "invalid arg '" + std::string(name) + "' for " + stream_in_words(stream) +
        (complaint.empty() ? " of queue type rabbit_stream_queue" : ": " + complaint.term));
  }
  return std::nullopt;
}

std::optional<protocol::AmqpError> parse_consumer_rule(
    const ObjectName& queue, protocol::FieldTable arguments,
    std::shared_ptr<const rule::Expression>* out) {
  const auto value = arguments.find(kRuleArgument);
  if (!value) return std::nullopt;
  StreamReading reading;
  const Complaint complaint = read_stream_argument(kRuleArgument, *value, &reading);
  *out = std::move(reading.rule);
  if (complaint.empty()) return std::nullopt;
  return precondition_error("invalid arg 'x-rule' for " + stream_in_words(queue) + ": " +
                            complaint.term);
}

protocol::AmqpError not_for_streams(const ObjectName& stream, std::string_view what) {
  return protocol::make_error(protocol::ReplyCode::kNotImplemented,
                              std::string(what) + " not supported by stream queues" +
                                  (stream.name.empty() ? "" : " " + stream_in_words(stream)));
}

std::optional<protocol::AmqpError> check_stream_credit(const ObjectName& stream,
                                                       std::uint16_t prefetch,
                                                       std::uint16_t global_prefetch, bool no_ack) {
  if (prefetch == 0)
    return precondition_error("consumer prefetch count is not set for '" + stream_in_words(stream) +
                              "'");
  if (no_ack) return not_for_streams(stream, "automatic acknowledgement");
  if (global_prefetch == 0) return std::nullopt;
  return protocol::make_error(protocol::ReplyCode::kNotImplemented,
                              stream_in_words(stream) + " does not support global qos");
}

}  // namespace leveret::config
