#include "server/management/api/messages/sender.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>
#include <utility>

#include "exchange/exchange_type.h"
#include "queue/message/message_editor.h"
#include "server/core/clients/loop_connections.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

void Sender::refresh() {
  const std::string& vhost = call_.parts.at("vhost");
  if (!call_.passes(vhost, [](const AccessCheck& check) { return check.publish(""); }))
    throw ApiError::not_authorised();
  exchanges_.clear();
  // All loops share the buckets.
  call_on(call_.node.loops.at(0), [&](Loop& loop) {
    const auto buckets = [](const PublishAccount* account) {
      return account == nullptr ? PublishBuckets() : account->buckets();
    };
    of_user_ = buckets(connections_of(loop).accounts().find_user(call_.user.name));
    of_vhost_ = buckets(connections_of(loop).accounts().find_vhost(vhost));
  });
}

bool Sender::may_publish_with(const Origin& origin) {
  const std::string& vhost = call_.parts.at("vhost");
  auto at = exchanges_.find(origin.exchange);
  if (at == exchanges_.end()) {
    std::string name(origin.exchange);
    const std::vector<ListedExchange> rows = exchange_rows(call_.node, {vhost, name});
    // An exchange that is gone may have been a topic exchange. Reserved names without an exchange
    // mark messages that the broker has made, and MQTT trusts them.
    const auto publish = [&name](const AccessCheck& check) { return check.publish(name); };
    const ExchangeFacts facts{call_.passes(vhost, publish),
                              rows.empty() ? name.starts_with("amq.") : rows.front().spec.internal,
                              rows.empty() || exchange::has_topics(rows.front().spec.type)};
    at = exchanges_.emplace(std::move(name), facts).first;
  }
  const ExchangeFacts& facts = at->second;
  if (!facts.writable || (facts.internal && origin.is_claimed)) return false;
  return !facts.has_topics || call_.passes(vhost, [&origin](const AccessCheck& check) {
    return check.publish_topic(origin.exchange, origin.routing_key);
  });
}

queue::MessageRef Sender::prepare(const queue::MessageRef& message, Origin origin,
                                  std::string_view queue) {
  if (!may_publish_with(origin)) origin = {"", queue};
  queue::MessageRef result = message;
  if (origin.exchange != message->exchange() || origin.routing_key != message->routing_key())
    result = queue::rebuilt(*message, {origin.exchange, origin.routing_key});
  if (call_.has(Role::kAdministrator) || call_.user.has_tag("impersonator")) return result;
  queue::MessageEditor properties(*result);
  if (!properties.user_id || *properties.user_id == call_.user.name) return result;
  properties.user_id.reset();
  return properties.build();
}

bool Sender::is_batch_full(std::size_t messages, std::size_t body_bytes) const {
  const auto fills = [](const std::shared_ptr<TokenBucket>& bucket, std::size_t tokens) {
    constexpr std::int64_t kBurstsASecond = 1000 / TokenBucket::kBurstMs;
    return bucket && tokens > 0 && std::cmp_greater_equal(tokens, bucket->rate() / kBurstsASecond);
  };
  return fills(of_user_.messages, messages) || fills(of_user_.bytes, body_bytes) ||
         fills(of_vhost_.messages, messages) || fills(of_vhost_.bytes, body_bytes);
}

void Sender::wait_for_rates(std::size_t messages, std::size_t body_bytes) {
  const Clock& clock = call_.node.clock();
  MonotonicMs ready_at = 0;
  const auto charge = [&](const std::shared_ptr<TokenBucket>& bucket, std::size_t tokens) {
    if (!bucket || tokens == 0) return;
    ready_at =
        std::max(ready_at, bucket->reserve(static_cast<std::int64_t>(tokens), clock.now_ms()));
  };
  for (const PublishBuckets* buckets : {&of_user_, &of_vhost_}) {
    charge(buckets->messages, messages);
    charge(buckets->bytes, body_bytes);
  }
  for (MonotonicMs left = ready_at - clock.now_ms(); left > 0; left = ready_at - clock.now_ms()) {
    call_.check_time();
    std::this_thread::sleep_for(std::chrono::milliseconds(std::min<MonotonicMs>(left, 100)));
  }
}

}  // namespace leveret::server
