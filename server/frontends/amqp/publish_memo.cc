#include "server/frontends/amqp/publish_memo.h"

namespace leveret::server {
namespace {

constexpr std::size_t kTicketBytes = 2;

void append_short_string(std::string_view text, std::string* to) {
  to->push_back(static_cast<char>(text.size()));
  to->append(text);
}

}  // namespace

void PublishMemo::put(const queue::Message& message, bool mandatory, const RouteVersions& versions,
                      const std::vector<QueueId>& queues, const exchange::RouteEvents& events) {
  args_.assign(kTicketBytes, '\0');
  append_short_string(message.exchange(), &args_);
  append_short_string(message.routing_key(), &args_);
  args_.push_back(mandatory ? '\1' : '\0');
  properties_.assign(message.properties());
  forget();
  if (events.empty()) {
    versions_ = versions;
  } else {
    versions_with_events_ = versions;
    events_ = events;
  }
  exchange_size_ = static_cast<std::uint8_t>(message.exchange().size());
  key_size_ = static_cast<std::uint8_t>(message.routing_key().size());
  persistent_ = message.persistent();
  priority_ = message.priority();
  expiration_ms_ = message.expiration_ms();
  queues_.assign(queues.begin(), queues.end());
}

queue::Message::Parts PublishMemo::parts() const {
  queue::Message::Parts parts;
  parts.exchange = std::string_view(args_).substr(kTicketBytes + 1, exchange_size_);
  parts.routing_key =
      std::string_view(args_).substr(kTicketBytes + 1 + exchange_size_ + 1, key_size_);
  parts.properties = properties_;
  parts.persistent = persistent_;
  parts.priority = priority_;
  parts.expiration_ms = expiration_ms_;
  return parts;
}

}  // namespace leveret::server
