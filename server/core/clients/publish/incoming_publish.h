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
#include "server/core/clients/protocol_totals.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/core/clients/publish/incoming_gather.h"
#include "server/core/clients/publish/route_cache.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/publish/atomic_commit.h"
#include "server/core/queues/publish/deduplicated_publish.h"
#include "server/core/queues/publish/ingress.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {

using Claims = std::shared_ptr<exchange::DeduplicationClaims>;

// Whether a message waits for room in a full queue instead of being refused. Links ask for this,
// because a retry would hold up their other routes and give the other queues a duplicate.
enum class WaitsForRoom : std::uint8_t {
  kNever,
  kIfExchangeIsShared,  // not if the exchange leads to only one queue, where backpressure is better
  kAlways,
};

// How a publisher's protocol differs from others.
struct PublisherTerms {
  ChannelId channel = {};  // with `generation`: where outcomes are sent
  std::uint32_t generation = 0;
  const ClientProtocol* protocol = nullptr;  // for the metrics; null: AMQP 0-9-1
  bool expects_unroutable = false;           // such a message is not reported as lost
  bool returns_duplicates = true;            // of a deduplicating exchange, if they are mandatory
  WaitsForRoom waits_for_room = WaitsForRoom::kNever;
};

// A message between routing and its queues.
struct RoutedPublish {
  queue::MessageRef message;
  bool replied = false;  // it is a direct reply, which its requester has
  bool mandatory = false;
  bool changes_exchange = false;  // the previous message had another one
  const std::vector<QueueId>* queues = nullptr;
  // A hidden queue that stores the message in the same journal record, but is no destination.
  const QueueId* ledger = nullptr;
  GatherPtr gather = {};
  Claims claims = {};
  Commit* commit = nullptr;  // It gets the message in place of the queues.
};

// What is known at once of a submitted message. It is confirmed if it is not refused, and all of
// its outcomes accept it.
struct Submitted : Published {
  bool is_routed = true;
  queue::MessageRef returned = {};  // a mandatory message without a route
};

// Publishes a client's messages, for every protocol: begin(), check(), and submit() or
// PublishTransaction::add(). Before these, the connection's PublishThrottle must have admitted the
// message. A publisher keeps one object, because it caches routes and reuses its strings.
//
// Used on the connection's loop.
class IncomingPublish {
 public:
  // `totals` gets the counts, and must outlive this object.
  IncomingPublish(Connection& connection, Counts& totals, const PublisherTerms& terms = {})
      : connection_(connection),
        socket_(dynamic_cast<SocketConnection*>(&connection)),
        totals_(totals),
        terms_(terms) {}

  void begin(std::string_view exchange, std::string_view routing_key, bool mandatory) {
    checked_ = nullptr;
    if (exchange_ != exchange) exchange_.assign(exchange);
    routing_key_.assign(routing_key);
    mandatory_ = mandatory;
    if (has_fixed_queue()) [[unlikely]]
      redirect_to_fixed_queue();
  }
  // Checks the size, the permissions and the properties, before the body is needed. Fills *parts
  // with views into this object and into `properties`. `reply_address` replaces kReplyTo in the
  // property reply_to; empty: the client has no such address. May throw PermissionUnknown.
  // Here and in submit(), the code kContentTooLarge means that the disk is full.
  ErrorResult check(std::string_view properties, std::uint64_t body_size,
                    std::string_view reply_address, queue::Message::Parts* parts);
  // Charges, routes, counts and enqueues the message, and slows a client down that causes much
  // work. Calls either refuse(AmqpError), or number(RoutedPublish&) and then done(Submitted).
  // number() returns the publish_seq of the outcomes, or 0 if nobody waits for them. The calls
  // happen at once, unless a mandatory direct reply has to wait for another loop.
  template <typename Refuse, typename Number, typename Then>
  void submit(queue::MessageRef message, Refuse refuse, Number number, Then done);
  // Call it between check() and submit(). If all queues of the message are about to be deleted, it
  // pauses the connection, returns true, and later calls retry(message). So the message reaches a
  // queue before its end, or is routed without it.
  template <typename Retry>
  bool pauses_for_deletion(const queue::MessageRef& message, const Retry& retry) {
    if (connection_.client().vhost()->routes->tables().leaving_queues.empty()) [[likely]]
      return false;
    return pause_if_all_leave(message, [retry, message] { retry(message); });
  }
  // Charges the rate limits for a message that is not submitted now.
  void charge(std::uint64_t body_bytes);
  // Counts a refused message whose client cannot be told. See Discard::because.
  void count_lost(std::string_view because) const;

  // Whether the client wants confirms for the next messages.
  void set_confirming(bool confirming) {
    if (confirming != confirming_) pass_on_counts();
    confirming_ = confirming;
  }
  void set_expects_unroutable(bool expects) { terms_.expects_unroutable = expects; }
  void count_confirmed(std::uint64_t messages) { counts_[Count::kConfirm] += messages; }
  // Adds what was counted to `totals`, the exchange and the loop. It is due before the channel
  // ends.
  void pass_on_counts();
  // Also passes on the counts.
  void report(ChannelState* state);

  // See commit_atomically(). The outcome arrives like that of the publish `seq`. Input waits for as
  // long as a later message could overtake these.
  Published commit(Commit work, std::uint64_t seq);

  // For a fast path, which repeats the last publish with another body.

  RouteVersions route_versions() const {
    const ClientContext& client = connection_.client();
    return {client.vhost()->routes->version(), client.rights()->version()};
  }
  // After routing: while route_versions() stay the same, a message with the same exchange, key and
  // properties would pass check() unchanged and reach the same queues.
  bool is_repeatable() const { return repeatable_ && cached_ != nullptr; }
  // A caller that repeats the publish without submit() must pass these to count_events() each time.
  // REQUIRES: is_repeatable().
  const exchange::RouteEvents& route_events() const { return cached_->events; }
  // REQUIRES: route_versions() are the same as when the events happened.
  void count_events(const exchange::RouteEvents& events) const;
  // REQUIRES: no message since has had RoutedPublish::changes_exchange.
  void count(std::size_t queues) {
    ++counts_[Count::kPublish];
    counts_[Count::kRouted] += queues;
  }
  // See publish_to_queues().
  Published hand_out(const queue::MessageRef& message, const std::vector<QueueId>& queues,
                     std::uint64_t seq, const Claims& claims = {});

  // The steps of submit(), for a PublishTransaction.

  bool is_reply() const { return exchange_.empty() && routing_key_.starts_with(kReplyTo); }
  // The message is addressed to a gather, which may have ended.
  bool is_gather_reply() const {
    return exchange_.empty() && routing_key_.starts_with(kGatherAddressPrefix);
  }
  // The two halves of submit(). A transaction delays the second. The queues are valid until the
  // next message is routed on this loop.
  ErrorResult route(RoutedPublish* publish, bool in_transaction);
  Submitted enqueue(RoutedPublish& publish, const Routed& routed, std::uint64_t seq);
  // Returns a function that routes the current message once more, by the present routes. It may be
  // called after other messages have been routed.
  using RouteAgain = std::function<Routed(Loop&, const queue::Message&, std::vector<QueueId>*)>;
  RouteAgain route_again() const;
  // Returns false if it has waited long enough.
  bool pause_for_deletion(const std::function<void()>& retry);
  bool has_fixed_queue() const { return !connection_.client().fixed_queue().empty(); }
  // False: the requester is known to be gone. deliver_reply() finds that out for a mandatory
  // message.
  bool send_reply(const queue::MessageRef& message);
  void deliver_reply(queue::MessageRef message, std::function<void(queue::MessageRef, bool)> then);
  Connection& connection() const { return connection_; }
  const PublisherTerms& terms() const { return terms_; }
  const Routed& routed() const { return routed_; }
  const std::string& exchange_name() const { return exchange_; }
  const std::string& routing_key() const { return routing_key_; }
  const std::vector<std::string>& extra_keys() const { return extra_keys_; }
  bool require_all() const { return require_all_; }

 private:
  // May replace *message by a copy that names its sender.
  const std::vector<QueueId>& find_queues(queue::MessageRef* message, bool deduplicate_later);
  bool pause_if_all_leave(const queue::MessageRef& message, const std::function<void()>& retry);
  bool has_disk_room(std::uint64_t bytes) const {
    const queue::store::DiskBudget& disk = disk_budget_of(connection_.loop());
    return disk.is_small(bytes) || disk.has_room(queue::store::DiskUse::kPublish, bytes);
  }
  [[gnu::noinline]] ErrorResult claim_disk(const queue::Message& message,
                                           const std::vector<QueueId>& queues);
  bool may_be_stored(const queue::Message& message, const std::vector<QueueId>& queues,
                     const Routed& routed) const;
  void redirect_to_fixed_queue();
  bool should_wait_for_room() const;
  // In place of hand_out(), for a message that has a ledger or waits for room.
  [[gnu::noinline]] Published hand_out_rare(const RoutedPublish& publish, bool is_routed,
                                            std::uint64_t seq);
  // In place of give_to_queues(), for a message in a transaction or with x-require-all.
  [[gnu::noinline]] Published give_to_commit(RoutedPublish& publish, const Routed& routed,
                                             std::uint64_t seq);
  // The end of check() if changes_messages_ is set.
  [[gnu::noinline]] ErrorResult check_changed(std::string_view reply_address,
                                              queue::Message::Parts* parts);
  [[gnu::noinline]] void trace(const queue::MessageRef& message,
                               const std::vector<QueueId>& queues) const;
  // Returns true if the message is to be kept.
  bool discard_unroutable(const queue::Message& message, const Routed& routed) const;
  // The end of enqueue(). The second function also publishes the copy that is kept.
  Published give_to_queues(RoutedPublish& publish, const Routed& routed, std::uint64_t seq);
  [[gnu::noinline]] Published keep_unroutable(RoutedPublish& publish, const Routed& routed,
                                              std::uint64_t seq);
  ErrorResult authorize();
  ErrorResult authorize_default_exchange();
  ErrorResult read_gather(std::string_view raw, protocol::BasicProperties* properties);
  ErrorResult read_properties(std::string_view raw, std::string_view reply_address,
                              queue::Message::Parts* parts);
  // Returns the other headers if some are only meant for this broker.
  std::optional<std::string> read_link_headers(protocol::FieldTable headers,
                                               queue::Message::Parts* parts);
  ErrorResult read_header_keys(protocol::FieldTable headers, std::string* without_bcc,
                               bool* rewrite);

  Connection& connection_;
  SocketConnection* const socket_;  // the same, or null if it has no input to slow down
  Counts& totals_;
  PublisherTerms terms_;
  // Since the last pass_on_counts(), so that a message costs no look-up.
  Counts counts_;
  std::string counted_exchange_;
  RouteCache route_cache_;
  const RouteCache::Entry* checked_ = nullptr;  // what check() has found in the cache
  const RouteCache::Entry* cached_ = nullptr;   // the result of the last route(), if it is cached
  std::string exchange_;
  std::string routing_key_;
  // With a fixed queue, the two above lead to that queue, and the message gets these.
  std::string named_exchange_;
  std::string named_routing_key_;
  std::string properties_;  // only if they had to be rewritten
  std::string stamped_properties_;
  std::string headers_;
  std::string reply_to_;
  std::string trailer_;      // that a link has sent in a header
  std::string exact_topic_;  // from the headers; the route depends on it
  std::vector<std::string> extra_keys_;
  bool mandatory_ = false;
  bool require_all_ = false;
  bool repeatable_ = true;
  bool starts_gather_ = false;
  bool waits_for_room_ = false;
  // One flag for all rare cases, so that other publishers make one test.
  const bool changes_messages_ = has_fixed_queue() || connection_.settings().stamps.any() ||
                                 terms_.waits_for_room != WaitsForRoom::kNever;
  bool confirming_ = false;
  std::uint16_t pauses_ = 0;  // for deletions, while the routes had the version `paused_under_`
  std::uint64_t paused_under_ = 0;
  Routed routed_;
  CountsByExchange by_exchange_;
  std::unique_ptr<IncomingGather> gather_;  // null before the first gather
  // The version of the rights that last allowed a publish to the default exchange.
  std::uint64_t default_exchange_rights_ = 0;
};

template <typename Refuse, typename Number, typename Then>
void IncomingPublish::submit(queue::MessageRef message, Refuse refuse, Number number, Then done) {
  charge(message->charged_bytes());
  const auto go_on = [this, refuse, number, done](queue::MessageRef same, bool replied) {
    RoutedPublish publish{std::move(same), replied};
    if (const ErrorResult error = route(&publish, /*in_transaction=*/false)) [[unlikely]] {
      refuse(*error);
    } else {
      done(enqueue(publish, routed_, number(publish)));
    }
  };
  if (is_reply()) [[unlikely]]
    return deliver_reply(std::move(message), go_on);
  go_on(std::move(message), false);
}

inline void IncomingPublish::charge(std::uint64_t body_bytes) {
  if (terms_.protocol != nullptr)
    protocol_totals_of(connection_.loop(), *terms_.protocol).sizes.add(body_bytes);
  if (socket_ != nullptr) return socket_->note_publish(body_bytes);
  connections_of(connection_.loop()).counters().totals.sizes.add(body_bytes);
  connection_.client().throttle().count(body_bytes);
}

[[gnu::always_inline]] inline Published IncomingPublish::hand_out(
    const queue::MessageRef& message, const std::vector<QueueId>& queues, std::uint64_t seq,
    const Claims& claims) {
  if (queues.size() > 1 && socket_ != nullptr) socket_->note_fan_out(queues.size());
  Loop& loop = connection_.loop();
  const ChannelAddress from{connection_.id(), loop.index(), terms_.channel, terms_.generation};
  const exchange::RouteTables* routes = &connection_.client().vhost()->routes->tables();
  const Published published =
      claims ? publish_deduplicated(loop, from, seq, message, queues, routes, claims)
             : publish_to_queues(loop, from, seq, message, queues, routes);
  if (socket_ != nullptr) socket_->note_published(published);
  return published;
}

}  // namespace leveret::server
