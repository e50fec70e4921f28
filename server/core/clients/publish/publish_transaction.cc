#include "server/core/clients/publish/publish_transaction.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace leveret::server {
namespace {

// Whether all of these queues are gone. One of another loop is taken to be there.
bool none_left(Loop& loop, const std::vector<QueueId>& queues) {
  return !queues.empty() && std::none_of(queues.begin(), queues.end(), [&](const QueueId& id) {
    return id.loop != loop.index() || queues_of(loop).find(id) != nullptr;
  });
}

}  // namespace

ErrorResult PublishTransaction::charge(std::uint64_t bytes, std::size_t queues) {
  // The entry, the spare capacity of its queue, and its way to another loop.
  constexpr std::uint64_t kBytesPerQueue = 128;
  return connection_.open_transactions().charge(memory_, bytes + queues * kBytesPerQueue);
}

void PublishTransaction::add(queue::MessageRef message, const Callback<ErrorResult>& then) {
  incoming_.charge(message->body_size());
  // A gather gets its reply at the commit, so that a reply which is rolled back does not count.
  const bool is_for_gather = incoming_.is_gather_reply();
  const auto go_on = [this, is_for_gather, then](queue::MessageRef same, bool replied) {
    if (auto error = route({std::move(same), replied}, is_for_gather)) return then(error);
    const Pending& added = pending_.back();
    then(charge(queue::memory_of(*added.publish.message) + sizeof(Pending), added.queues.size()));
  };
  if (incoming_.is_reply() && !is_for_gather)
    return incoming_.deliver_reply(std::move(message), go_on);
  go_on(std::move(message), is_for_gather);
}

ErrorResult PublishTransaction::add_charged(queue::MessageRef message) {
  const bool is_reply = incoming_.is_reply();
  if (auto error = route({std::move(message), is_reply}, is_reply)) return error;
  const std::size_t queues = pending_.back().queues.size();
  return queues > 1 ? charge(0, queues - 1) : std::nullopt;
}

ErrorResult PublishTransaction::route(RoutedPublish publish, bool replies_at_commit) {
  if (auto error = incoming_.route(&publish, /*in_transaction=*/true)) return error;
  const std::vector<QueueId>& queues = *publish.queues;
  if (pending_.empty()) pending_.reserve(last_size_);
  pending_.push_back({std::move(publish), queues, incoming_.routed(),
                      connection_.client().vhost()->routes, replies_at_commit});
  Pending& added = pending_.back();
  added.requires_all = incoming_.require_all() && !incoming_.extra_keys().empty();
  if (incoming_.exchange_name().empty() && !added.requires_all && !added.publish.replied)
    note_missing(&added.missing);
  if (std::exchange(added.publish.claims, nullptr)) added.route_again = incoming_.route_again();
  return std::nullopt;
}

void PublishTransaction::note_missing(std::vector<std::string>* names) const {
  const exchange::RouteSnapshot& routes = *connection_.client().vhost()->routes;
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
void PublishTransaction::find_queues_again(std::vector<Pending>* publishes) const {
  const exchange::RouteSnapshot& now = *connection_.client().vhost()->routes;
  std::map<std::uint64_t, exchange::RouteSnapshot::Replaced> replaced;  // by version
  for (Pending& pending : *publishes) {
    const std::uint64_t version = pending.routes->version();
    if (version == now.version()) continue;
    const bool had_queues = !pending.queues.empty();
    const auto [since, fresh] = replaced.try_emplace(version);
    if (fresh) since->second = now.replaced_since(*pending.routes);
    const std::size_t lost =
        std::erase_if(pending.queues, [&replaced = since->second](QueueId& queue) {
          const auto at = replaced.find(queue);
          if (at == replaced.end()) return false;
          if (at->second) queue = *at->second;
          return !at->second;
        });
    pending.has_lost_queue |= lost > 0;
    std::erase_if(pending.missing, [&](const std::string& name) {
      const auto queue = now.find_queue(name);
      if (queue) pending.queues.push_back(*queue);
      return queue.has_value();
    });
    pending.routes = connection_.client().vhost()->routes;
    const queue::Message& message = *pending.publish.message;
    if (!had_queues || !pending.queues.empty() || pending.route_again ||
        incoming_.has_fixed_queue())
      continue;
    // All of its queues are gone, so an alternate exchange gets its turn.
    Routed routed = route_message(connection_.loop(), *connection_.client().vhost(),
                                  MessageSource::kClientAgain,
                                  route_request_of(message, message.exchange()), &pending.queues);
    if (routed.too_costly) continue;
    pending.publish.claims = std::move(routed.claims);
    pending.routed = std::move(routed);
  }
}

bool PublishTransaction::pauses_for_deletion(const std::function<void()>& retry) {
  const exchange::RouteTables& tables = connection_.client().vhost()->routes->tables();
  if (tables.leaving_queues.empty()) return false;
  find_queues_again(&pending_);
  const auto is_stranded = [&](const Pending& it) { return tables.are_all_leaving(it.queues); };
  return std::ranges::any_of(pending_, is_stranded) && incoming_.pause_for_deletion(retry);
}

bool PublishTransaction::is_last_unroutable() const {
  const Pending& last = pending_.back();
  return last.publish.mandatory && !last.publish.replied && last.queues.empty() &&
         !last.routed.refused;
}

Published PublishTransaction::commit(std::uint64_t seq, ClientConsumers& settlements,
                                     const Callback<queue::MessageRef>& on_returned) {
  if (!lacks_disk_) lacks_disk_ = std::make_shared<bool>();
  *lacks_disk_ = false;
  Commit work;
  work.lacks_disk = lacks_disk_;
  if (!move_to(&work, on_returned)) return {.refused = true};
  settlements.move_deferred_to(&work);
  return incoming_.commit(std::move(work), seq);
}

bool PublishTransaction::move_to(Commit* work, const Callback<queue::MessageRef>& on_returned) {
  Loop& loop = connection_.loop();
  constexpr std::size_t kReservedMax = 64;
  last_size_ = std::min(pending_.size(), kReservedMax);
  std::vector<Pending> publishes = std::exchange(pending_, {});
  discard();
  for (Pending& pending : publishes) {
    if (!pending.route_again) continue;
    pending.routed = pending.route_again(loop, *pending.publish.message, &pending.queues);
    pending.publish.claims = std::move(pending.routed.claims);
    if (pending.routed.too_costly) return false;
    pending.publish.mandatory &= incoming_.terms().returns_duplicates || !pending.routed.duplicate;
  }
  find_queues_again(&publishes);
  if (std::ranges::any_of(publishes, [](const Pending& it) {
        return it.routed.refused || (it.requires_all && it.has_lost_queue);
      }))
    return false;
  work->publishes.reserve(publishes.size());
  for (Pending& pending : publishes) {
    RoutedPublish& publish = pending.publish;
    if (none_left(loop, pending.queues)) pending.queues.clear();
    publish.queues = &pending.queues;
    publish.commit = work;
    if (pending.replies_at_commit) publish.replied = incoming_.send_reply(publish.message);
    const Submitted one = incoming_.enqueue(publish, pending.routed, /*seq=*/0);
    if (one.returned) on_returned(one.returned);
  }
  return true;
}

void PublishTransaction::discard() {
  pending_ = std::vector<Pending>();
  if (memory_.is_linked()) connection_.open_transactions().release(memory_);
}

}  // namespace leveret::server
