#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/core/clients/loop_connections.h"
#include "server/core/clients/loop_gathers.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/publisher.h"
#include "server/frontends/amqp/session.h"

// What a publisher learns of its messages: confirms, and the commit of a transaction.
namespace leveret::server {
namespace {

// After this long a client has noted what it has published.
constexpr std::int64_t kPublishNotedUs = 250;

// Whether all of these queues are gone. One of another loop is taken to be there.
bool none_left(Loop& loop, const std::vector<QueueId>& queues) {
  return !queues.empty() && std::none_of(queues.begin(), queues.end(), [&](const QueueId& id) {
    return id.loop != loop.index() || queues_of(loop).find(id) != nullptr;
  });
}

}  // namespace

void Publisher::settle_publish(std::uint64_t tag, bool accepted) {
  session_.loop().assert_home();
  confirms_.settle(tag, accepted);
  mark_confirms();
}

void Publisher::mark_confirms() {
  session_.loop().assert_home();
  if (confirms_.has_replies() && !std::exchange(confirms_marked_, true)) {
    session_.channels().mark_confirms(channel_);
  }
}

bool Publisher::last_publish_is_noted() {
  const auto now = session_.loop().clock().now_us();
  if (std::exchange(last_publish_seen_, confirms_.last()) != confirms_.last()) {
    last_publish_seen_us_ = now;
  } else if (now - last_publish_seen_us_ >= kPublishNotedUs) {
    return true;
  }
  Loop& here = session_.loop();
  here.call_at(here.now() + 1, [to = channel_.address()](Loop& loop) {
    Channel* channel = find_channel(loop, to);
    if (channel != nullptr) channel->publisher().mark_confirms();
  });
  return false;
}

void Publisher::write_confirms(bool all) {
  session_.loop().assert_home();
  confirms_marked_ = false;
  if (!confirms_.has_replies()) return;
  if (!all) all = last_publish_is_noted();
  std::vector<Confirms::Reply> replies;
  confirms_.take_replies(&replies, all);
  for (const Confirms::Reply& reply : replies) {
    if (reply.nack) {
      session_.write(channel_.id(),
                     protocol::BasicNack{
                         .delivery_tag = reply.tag, .multiple = reply.multiple, .requeue = true});
    } else {
      session_.write(channel_.id(),
                     protocol::BasicAck{.delivery_tag = reply.tag, .multiple = reply.multiple});
    }
  }
}

bool Publisher::charge_transaction(const queue::Message& message, std::size_t queues) {
  const ErrorResult error =
      tx_charge_.add(queue::memory_of(message) + sizeof(PendingPublish), queues);
  if (error) fail(*error);
  return !error;
}

void Publisher::note_missing(std::vector<std::string>* names) const {
  const exchange::RouteSnapshot& routes = *session_.client().vhost()->routes;
  const auto note = [&](const std::string& key) {
    if (!routes.find_queue(key)) names->push_back(key);
  };
  note(incoming_.routing_key());
  for (const std::string& key : incoming_.extra_keys()) note(key);
  std::sort(names->begin(), names->end());
  names->erase(std::unique(names->begin(), names->end()), names->end());
}

// A message is routed when it is published, to names of queues. Which queues have them counts when
// it is committed, as in RabbitMQ.
void Publisher::find_queues_again(std::vector<PendingPublish>* publishes) const {
  const exchange::RouteSnapshot& now = *session_.client().vhost()->routes;
  std::map<std::uint64_t, exchange::RouteSnapshot::Replaced> replaced;  // by version
  for (PendingPublish& pending : *publishes) {
    const std::uint64_t version = pending.routes->version();
    if (version == now.version()) continue;
    const auto [since, fresh] = replaced.try_emplace(version);
    if (fresh) since->second = now.replaced_since(*pending.routes);
    std::erase_if(pending.queues, [&replaced = since->second](QueueId& queue) {
      const auto at = replaced.find(queue);
      if (at == replaced.end()) return false;
      if (at->second) queue = *at->second;
      return !at->second;
    });
    for (const std::string& name : pending.missing) {
      if (const auto queue = now.find_queue(name)) pending.queues.push_back(*queue);
    }
  }
}

std::uint32_t Publisher::commit(bool* refused) {
  session_.loop().assert_home();
  std::uint32_t outcomes = 0;
  std::vector<PendingPublish> publishes = std::exchange(tx_publishes_, {});
  for (PendingPublish& pending : publishes) {
    if (!pending.route_again) continue;
    pending.routed = pending.route_again(session_.loop(), *pending.message, &pending.queues);
    *refused |= pending.routed.too_costly;
  }
  find_queues_again(&publishes);
  for (PendingPublish& pending : publishes) {
    const bool unroutable =
        pending.queues.empty() ? !pending.replied : none_left(session_.loop(), pending.queues);
    if (pending.mandatory && unroutable) return_unroutable(pending.message, pending.gather.get());
    if (!pending.mandatory && unroutable && pending.queues.empty() && !pending.routed.too_costly) {
      incoming_.discard_unroutable(pending.message->exchange(), pending.message->routing_key(),
                                   pending.routed);
    }
    if (pending.gather != nullptr && !unroutable)
      gathers_of(session_.loop()).open(std::move(pending.gather), pending.queues.size());
    if (pending.replied)
      gathers_of(session_.loop()).take_reply(session_.client().vhost_name(), pending.message);
    pending.routed.update_slip(&pending.message);
    pending.routed.remember(pending.message);
    outcomes += publish_to(pending.message, 1, pending.queues, pending.routed.claims, refused);
  }
  tx_charge_.release();
  return outcomes;
}

void Publisher::discard() {
  session_.loop().assert_home();
  tx_publishes_ = std::vector<PendingPublish>();
  tx_charge_.release();
  message_.reset();
  pass_on_counts();
}

void Publisher::pass_on_counts() {
  counts_[Count::kConfirm] = confirms_.take_acked();
  if (counts_[Count::kPublish] + counts_[Count::kConfirm] == 0) return;
  channel_.counts() += counts_;
  connections_of(session_.loop())
      .counters()
      .add_published(session_.client().vhost_name(), counted_exchange_, counts_,
                     mode_ == Mode::kConfirm);
  counts_ = {};
}

void Publisher::report(ChannelState* state) {
  session_.loop().assert_home();
  pass_on_counts();
  state->confirms = mode_ == Mode::kConfirm;
  state->transactional = mode_ == Mode::kTransaction;
  state->unconfirmed = confirms_.unsettled();
  state->uncommitted = tx_publishes_.size();
  if (channel_.counts()[Count::kPublish] > 0) state->exchanges.insert(counted_exchange_);
  for (const RouteCache::Entry& route : incoming_.route_cache().entries()) {
    if (route.used) state->exchanges.insert(route.exchange);
    if (route.queues.size() <= PublishMemo::kQueuesMax)
      state->queues.insert(route.queues.begin(), route.queues.end());
  }
}

}  // namespace leveret::server
