#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/properties.h"
#include "server/core/clients/connection.h"
#include "server/core/clients/direct_reply.h"
#include "server/core/clients/incoming_gather.h"
#include "server/core/clients/route_cache.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/deduplicated_publish.h"
#include "server/core/queues/ingress.h"
#include "server/core/queues/publishing.h"

namespace leveret::server {

using Claims = std::shared_ptr<exchange::DeduplicationClaims>;

// The steps of a client's publish, in their order, for every protocol. A publisher keeps one object
// for all its messages, because it caches routes and reuses its strings. ClientContext::publish()
// shows how the steps fit together.
//
// Used on the connection's loop.
class IncomingPublish {
 public:
  // `channel` is for trace messages; 0: the protocol has no channels.
  explicit IncomingPublish(Connection& connection, std::uint16_t channel = 0)
      : connection_(connection), channel_(channel) {}

  void begin(std::string_view exchange, std::string_view routing_key, bool mandatory) {
    exchange_.assign(exchange);
    routing_key_.assign(routing_key);
    mandatory_ = mandatory;
    if (has_fixed_queue()) [[unlikely]]
      redirect_to_fixed_queue();
  }
  // Checks the size, the permissions and the properties, before the body is needed. Fills *parts
  // with views into this object and into `properties`. `reply_address` replaces kReplyTo in the
  // property reply_to; empty: the client has no such address. May throw PermissionUnknown.
  ErrorResult check(std::string_view properties, std::uint64_t body_size,
                    std::string_view reply_address, queue::Message::Parts* parts);
  // False: the message is persistent, and must be refused with disk_full_error().
  bool fits_on_disk(const queue::Message::Parts& parts) const {
    return !parts.persistent || has_disk_room(parts.body_size);
  }
  // Delivers the complete message if it is a direct reply. Then calls then(message, delivered),
  // which goes on with route(). That happens later if another loop has to be asked.
  template <typename Then>
  void deliver_if_reply(queue::MessageRef message, Then then);
  // The message is addressed to a gather, which may have ended.
  bool is_gather_reply() const {
    return exchange_.empty() && routing_key_.starts_with(kGatherAddressPrefix);
  }
  // The message has the header x-gather. The caller then needs reserve_gather() before route(), so
  // that no exchange remembers a refused request, and LoopGathers::open() before enqueue_publish().
  bool starts_gather() const { return starts_gather_; }
  // Returns null if the request must be refused with gather_limit_error().
  GatherPtr reserve_gather() { return gather_->reserve(); }
  // Returns the queues, valid until the next message is routed on this loop. May replace *message
  // by a copy that names its sender.
  // `deduplicate_later`: see exchange::RouteRequest.
  const std::vector<QueueId>& route(queue::MessageRef* message, bool deduplicate_later = false);
  // After check(): the number of queues that route() would find now. This has no effect.
  std::size_t count_queues(std::string_view properties, std::string_view body) const;
  const Routed& routed() const { return routed_; }
  // Routed::claims. They must not stay here, because a claim blocks its value for other messages.
  Claims take_claims() { return std::move(routed_.claims); }
  // Returns a function that routes the current message once more, by the present routes. It may be
  // called after other messages have been routed.
  using RouteAgain = std::function<Routed(Loop&, const queue::Message&, std::vector<QueueId>*)>;
  RouteAgain route_again() const;
  // As the other fits_on_disk(), for a transient message that its queues store.
  bool fits_on_disk(const queue::Message& message, const std::vector<QueueId>& queues) const;
  // A transaction may be rolled back, so its commit calls discard_unroutable() itself.
  void count(std::size_t queues, bool is_routed, Counts* counts,
             bool in_transaction = false) const {
    ++(*counts)[Count::kPublish];
    (*counts)[Count::kRouted] += queues;
    if (!is_routed) [[unlikely]]
      count_unroutable(counts, in_transaction);
  }
  void discard_unroutable(std::string_view exchange, std::string_view routing_key,
                          const Routed& routed) const;
  // The last steps are routed().update_slip(), routed().remember() and enqueue_publish(). A
  // transaction delays them.

  const std::string& exchange() const { return exchange_; }
  const std::string& routing_key() const { return routing_key_; }
  bool is_mandatory() const { return mandatory_; }
  void clear_mandatory() { mandatory_ = false; }
  // From the headers CC and BCC.
  const std::vector<std::string>& extra_keys() const { return extra_keys_; }
  RouteVersions route_versions() const {
    const ClientContext& client = connection_.client();
    return {client.vhost()->routes->version(), client.rights()->version()};
  }
  // After route(): while route_versions() stay the same, a message with the same exchange, key and
  // properties would pass check() unchanged and reach the same queues.
  bool is_repeatable() const { return repeatable_ && cached_ != nullptr; }
  // A caller that repeats the publish without route() must pass these to count_events() each time.
  // REQUIRES: is_repeatable().
  const exchange::RouteEvents& route_events() const { return cached_->events; }
  // REQUIRES: route_versions() are the same as when the events happened.
  void count_events(const exchange::RouteEvents& events) const;
  const RouteCache& route_cache() const { return route_cache_; }

 private:
  bool has_disk_room(std::uint64_t bytes) const {
    return journal_of(connection_.loop()).commit_point().has_room(bytes);
  }
  const RouteCache::Entry* cached_route() const {
    return route_cache_.find(exchange_, routing_key_, route_versions());
  }
  bool has_fixed_queue() const { return !connection_.client().fixed_queue().empty(); }
  void redirect_to_fixed_queue();
  // The end of check() if changes_messages_ is set.
  [[gnu::noinline]] ErrorResult check_changed(std::string_view reply_address,
                                              queue::Message::Parts* parts);
  [[gnu::noinline]] void trace(const queue::MessageRef& message,
                               const std::vector<QueueId>& queues) const;
  void count_unroutable(Counts* counts, bool in_transaction) const;
  ErrorResult authorize();
  ErrorResult authorize_default_exchange();
  ErrorResult read_gather(std::string_view raw, protocol::BasicProperties* properties);
  ErrorResult read_properties(std::string_view raw, std::string_view reply_address,
                              queue::Message::Parts* parts);
  ErrorResult read_header_keys(protocol::FieldTable headers, std::string* without_bcc,
                               bool* rewrite);
  void deliver_reply(queue::MessageRef message, std::function<void(queue::MessageRef, bool)> then);

  Connection& connection_;
  RouteCache route_cache_;
  const RouteCache::Entry* cached_ = nullptr;  // the result of the last route(), if it is cached
  std::string exchange_;
  std::string routing_key_;
  // With a fixed queue, the two above lead to that queue, and the message gets these.
  std::string named_exchange_;
  std::string named_routing_key_;
  std::string properties_;  // only if they had to be rewritten
  std::string stamped_properties_;
  std::string headers_;
  std::vector<std::string> extra_keys_;
  bool mandatory_ = false;
  bool require_all_ = false;
  bool repeatable_ = true;
  bool starts_gather_ = false;
  // One flag for both rare cases, so that other publishers make one test.
  const bool changes_messages_ = has_fixed_queue() || connection_.settings().stamps.any();
  const std::uint16_t channel_;
  Routed routed_;
  std::unique_ptr<IncomingGather> gather_;  // null before the first gather
  // The version of the rights that last allowed a publish to the default exchange.
  std::uint64_t default_exchange_rights_ = 0;
};

template <typename Then>
void IncomingPublish::deliver_if_reply(queue::MessageRef message, Then then) {
  if (exchange_.empty() && routing_key_.starts_with(kReplyTo)) [[unlikely]]
    return deliver_reply(std::move(message), std::move(then));
  then(std::move(message), false);
}

// Gives a client's routed message to its queues; see publish_to_queues(). `claims` is
// Routed::claims.
inline Published enqueue_publish(Connection& connection, const ChannelAddress& from,
                                 std::uint64_t seq, const queue::MessageRef& message,
                                 const std::vector<QueueId>& queues, const Claims& claims) {
  const exchange::RouteTables* routes = &connection.client().vhost()->routes->tables();
  if (claims) [[unlikely]]
    return publish_deduplicated(connection.loop(), from, seq, message, queues, routes, claims);
  return publish_to_queues(connection.loop(), from, seq, message, queues, routes);
}

protocol::AmqpError disk_full_error(std::uint64_t body_size);

}  // namespace leveret::server
