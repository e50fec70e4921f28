#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "exchange/exchange_type.h"
#include "exchange/route_snapshot.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"

namespace leveret::exchange {

struct BindingPosition;
// Cuts one list of bindings into steps of a few hundred, between which the bindings may change. A
// binding that exists all the time is listed exactly once. The cursor is null before the first step
// and after the last. Any thread may destroy it.
using BindingCursor = std::shared_ptr<BindingPosition>;

// The bindings of one vhost, and the snapshots made from them.
//
// Used by its owner's thread alone. A change costs O(log n) copying in the number of bindings:
// everything that was not touched is shared with the snapshots before it. The default exchange ("")
// is implicit: a queue is reachable under its name as soon as it was added.
class RouteBuilder {
 public:
  RouteBuilder();
  ~RouteBuilder();

  // Also replaces what policies decide of an exchange that exists.
  // REQUIRES: the type is that of the exchange, if it exists.
  void put_exchange(const ExchangeSpec& spec);
  // Removes it and every binding from and to it; returns those bindings. Exchanges that refer to it
  // as alternate keep the name.
  std::vector<Binding> remove_exchange(std::string_view name);

  // Also gives a queue that exists another id (it moved to another loop).
  // `stores_all`: see RouteTables::storing_queues.
  void put_queue(std::string_view name, QueueId id, bool stores_all = false);
  // Removes it and every binding to it; returns those bindings, so that the caller can look after
  // auto-delete exchanges.
  std::vector<Binding> remove_queue(std::string_view name);

  // Checks a binding to an exchange of this type: headers refuses a bad x-match, x-consistent-hash
  // a key that is no weight, x-local-random any key but the empty one, with RabbitMQ's 406 texts.
  static std::optional<protocol::AmqpError> validate(ExchangeType source_type,
                                                     const Binding& binding);
  // False if the same binding exists. REQUIRES: source and destination exist; validate() passed.
  bool bind(const Binding& binding);
  bool contains(const Binding& binding) const;
  // The same binding with its age and its end.
  std::optional<Binding> find(const Binding& binding) const;
  // New bindings get higher ordinals than this one.
  void reserve_ordinal(std::int64_t ordinal);
  // False if there is no such binding.
  bool unbind(const Binding& binding);

  // Bindings with this exchange as source.
  std::size_t source_count(std::string_view exchange) const;
  // Bindings with this queue as destination, without that of the default exchange.
  std::size_t queue_binding_count(std::string_view queue) const;
  // Without a cursor, these two return all bindings at once.
  std::vector<Binding> bindings_from(std::string_view exchange,
                                     BindingCursor* cursor = nullptr) const;
  std::vector<Binding> bindings_to(std::string_view destination, bool to_exchange,
                                   BindingCursor* cursor = nullptr) const;
  // Those with the same source, destination and key. It visits every binding of the destination.
  std::vector<Binding> bindings_like(const Binding& like) const;
  std::size_t binding_count() const;
  // An estimate of the memory that the keys and the arguments of all bindings take.
  std::size_t binding_bytes() const;
  // Whether this binding or one of its source has an argument whose type JSON does not preserve,
  // such as a 32-bit integer. If not, find() also finds every binding that is the same as JSON.
  bool has_ambiguous_types(const Binding& binding) const;

  // Bindings of routers, see RuleRegister: with the same source and rule as this valid one, to its
  // own destination, or to any.
  std::vector<Binding> own_with_rule_of(const Binding& binding) const;
  std::optional<Binding> any_with_rule_of(const Binding& binding) const;
  // Those whose time is up, for the caller to unbind, and when the next one's is; INT64_MAX: never.
  std::vector<Binding> expired(std::int64_t wall_ms) const;
  std::int64_t next_expiry_ms() const;
  // The number of bindings with Binding::ignores_rule, by their source.
  const std::map<std::string, std::int64_t>& ignored_rules() const;
  // See BypassedRules.
  bool exists_with_and_without_rule(const Binding& binding) const;
  std::optional<Binding> bypassed_rule(std::string_view exchange) const;
  // Of the rules of an exchange that is not a router. Null: it has none.
  const RouterCounters* extra_rule_counters(std::string_view exchange) const;

  void set_control_queues(std::vector<QueueId> queues);
  // See RouteTables::leaving_queues. remove_queue() ends that state too.
  void set_leaving(QueueId id, bool is_leaving);
  void set_tracing(bool on);
  void set_discarded_queue(std::optional<QueueId> queue);
  // Returns true if that is a change.
  bool set_expected_at_default_exchange(config::DiscardReasons reasons);
  // Gives the next snapshot a new version, even if nothing else changes.
  void invalidate_caches();

  // Number of the snapshot that has all changes up to now.
  std::uint64_t next_version() const;
  // The state as of now; the same object as before if nothing changed since.
  RouteSnapshotRef snapshot();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace leveret::exchange
