#include "protocol/stomp/destination.h"

#include <array>
#include <utility>

#include "protocol/amqp10/address.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"

namespace leveret::protocol::stomp {
namespace {

constexpr std::string_view kReplyQueuePrefix = "/reply-queue/";
constexpr std::string_view kEscapedSlash = "%2F";
constexpr auto kDestinationPrefixes =
    std::to_array<std::pair<std::string_view, Destination::Kind>>({
        {"/queue/", Destination::Kind::kQueue},
        {"/topic/", Destination::Kind::kTopic},
        {"/exchange/", Destination::Kind::kExchange},
        {"/amq/queue/", Destination::Kind::kExistingQueue},
        {kReplyQueuePrefix, Destination::Kind::kReplyQueue},
    });

// As in RabbitMQ, every other percent sign stands for itself.
void decode_segment(std::string_view segment, std::string* out) {
  out->clear();
  for (std::size_t at = 0; (at = segment.find(kEscapedSlash)) != segment.npos;) {
    out->append(segment.substr(0, at)).push_back('/');
    segment.remove_prefix(at + kEscapedSlash.size());
  }
  out->append(segment);
}

void append_segment(std::string_view name, std::string* out) {
  for (std::size_t at = 0; (at = name.find('/')) != name.npos;) {
    out->append(name.substr(0, at)).append(kEscapedSlash);
    name.remove_prefix(at + 1);
  }
  out->append(name);
}

// `path` follows the prefix of out->kind. Returns the problem, or nothing.
std::string_view read_path(std::string_view path, std::string_view topic_exchange,
                           Destination* out) {
  using Kind = Destination::Kind;
  out->exchange.assign(out->kind == Kind::kTopic ? topic_exchange : "");
  if (out->kind == Kind::kExchange) {
    const auto [exchange, key] = split_at(path, '/');
    if (exchange.empty()) return "It names no exchange.";
    decode_segment(exchange, &out->exchange);
    path = key;
  } else if (path.empty()) {
    return "It names no queue or topic.";
  }
  // A reply address comes from another client, and is used as it is.
  if (out->kind == Kind::kReplyQueue) {
    out->key.assign(path);
  } else if (path.find('/') != path.npos) {
    return "Write a slash in a name or routing key as %2F.";
  } else {
    decode_segment(path, &out->key);
  }
  if (out->exchange.size() > kShortStringMax || out->key.size() > kShortStringMax)
    return "A name or routing key may have 255 bytes at most.";
  // The broker removes line ends from the name of a new queue, so a SEND would not find it.
  if (out->kind == Kind::kQueue && out->key.find_first_of("\r\n") != out->key.npos)
    return "The name of a queue cannot have a line end.";
  return valid_utf8(out->exchange) && valid_utf8(out->key) ? "" : "It is not UTF-8.";
}

}  // namespace

MaybeError read_destination(const Frame& frame, std::string_view topic_exchange, Destination* out) {
  const auto text = frame.find("destination");
  if (!text) return missing_header("Missing destination", "destination");
  const auto read = [&](Destination::Kind kind, std::size_t prefix_bytes) -> MaybeError {
    out->kind = kind;
    const std::string_view problem = read_path(text->substr(prefix_bytes), topic_exchange, out);
    if (problem.empty()) return std::nullopt;
    return Error{"Invalid destination",
                 in_quotes(*text) + " is not a valid destination. " + std::string(problem)};
  };
  for (const auto& [prefix, kind] : kDestinationPrefixes) {
    if (text->starts_with(prefix)) return read(kind, prefix.size());
  }
  if (text->find('/') == text->npos) return read(Destination::Kind::kQueue, 0);
  if (text->starts_with(kTempQueuePrefix)) {
    return Error{"Invalid destination",
                 in_quotes(*text) + " can be used only in the header reply-to of a SEND frame."};
  }
  return Error{"Unknown destination", in_quotes(*text) +
                                          " is not a destination. Begin it with /queue/, /topic/, "
                                          "/exchange/, /amq/queue/ or /reply-queue/."};
}

void format_destination(std::string_view exchange, std::string_view key,
                        std::string_view topic_exchange, std::string* out) {
  if (exchange.empty()) {
    out->assign("/queue/");
  } else if (exchange == topic_exchange && !key.empty()) {
    out->assign("/topic/");
  } else {
    out->assign("/exchange/");
    append_segment(exchange, out);
    if (!key.empty()) out->push_back('/');
  }
  append_segment(key, out);
}

std::string format_reply_to(std::string_view reply_to) {
  for (const auto& known : kDestinationPrefixes) {
    if (reply_to.starts_with(known.first)) return std::string(reply_to);
  }
  // An AMQP 1.0 client may ask for its reply through an exchange.
  if (const auto address =
          reply_to.starts_with("/exchanges/") ? amqp10::parse_address(reply_to) : std::nullopt) {
    std::string destination;
    format_destination(address->exchange, address->key, "", &destination);
    return destination;
  }
  return std::string(kReplyQueuePrefix).append(reply_to);
}

MaybeError check_name(std::string_view header, std::string_view value, std::size_t bytes_max) {
  if (value.size() <= bytes_max && valid_utf8(value)) return std::nullopt;
  return invalid_header(header, value, "UTF-8 of " + std::to_string(bytes_max) + " bytes at most");
}

}  // namespace leveret::protocol::stomp
