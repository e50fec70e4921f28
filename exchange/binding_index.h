#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "exchange/binding.h"
#include "exchange/destination_set.h"
#include "protocol/base/persistent/map.h"
#include "protocol/base/persistent/shared_string.h"

namespace leveret::exchange {

struct FromSourceTag;
struct ToDestinationTag;
using FromSourceHook =
    boost::intrusive::list_base_hook<boost::intrusive::tag<FromSourceTag>,
                                     boost::intrusive::link_mode<boost::intrusive::normal_link>>;
using ToDestinationHook =
    boost::intrusive::list_base_hook<boost::intrusive::tag<ToDestinationTag>,
                                     boost::intrusive::link_mode<boost::intrusive::normal_link>>;

struct ExchangeRecord;
struct Endpoint;

// One binding as the builder keeps it: 80 bytes and the key.
struct BindingRecord : FromSourceHook, ToDestinationHook {
  ExchangeRecord* source = nullptr;
  Endpoint* destination = nullptr;
  SharedString routing_key;
  SharedString arguments;
  std::int64_t ordinal : 62 = 0;
  bool ignores_rule : 1 = false;
  bool has_extra_rule : 1 = false;  // It is among Exchange::rules.
  std::int64_t expires_at_ms = 0;

  Binding to_binding() const;
};

// What a binding can lead to.
struct Endpoint {
  using Incoming =
      boost::intrusive::list<BindingRecord, boost::intrusive::base_hook<ToDestinationHook>>;

  Endpoint(std::string_view endpoint_name, Destination endpoint_destination)
      : name(endpoint_name), destination(endpoint_destination) {}

  const SharedString name;
  Destination destination;
  Incoming incoming;
};

struct QueueRecord : Endpoint {
  QueueRecord(std::string_view queue_name, QueueId id)
      : Endpoint(queue_name, Destination::queue(id)) {}
};

struct ExchangeRecord : Endpoint {
  using Outgoing =
      boost::intrusive::list<BindingRecord, boost::intrusive::base_hook<FromSourceHook>>;

  ExchangeRecord(std::string_view exchange_name, ExchangeSlot slot)
      : Endpoint(exchange_name, Destination::exchange(slot)) {}

  ExchangeSlot slot() const { return destination.exchange_slot(); }

  Outgoing outgoing;
  bool is_router = false;
  ExchangeType routes_as = ExchangeType::kDirect;
  std::size_t ambiguous_bindings = 0;  // see RouteBuilder::has_ambiguous_types()
};

// How far the bindings of one source or destination have been listed.
struct BindingPosition {
  const BindingRecord* last = nullptr;  // null: before the first
  bool is_outgoing = false;
};

// Every binding of a vhost, by identity, by source and by destination. Owns the records; adding and
// removing one costs O(log n) whichever way it was found.
//
// Used by its owner's thread alone. Lifetime: exchanges and queues outlive their bindings here.
class BindingIndex {
 public:
  struct Identity {
    const ExchangeRecord* source;
    const Endpoint* destination;
    std::string_view routing_key;
    std::string_view arguments;

    friend bool operator==(const Identity&, const Identity&) = default;
  };

  BindingIndex() = default;
  BindingIndex(const BindingIndex&) = delete;
  BindingIndex& operator=(const BindingIndex&) = delete;
  ~BindingIndex() { clear(); }

  // Null if there is none.
  BindingRecord* find(const Identity& identity) const;
  // REQUIRES: !find() of the same.
  BindingRecord& add(ExchangeRecord& source, Endpoint& destination, const Binding& binding);
  void remove(BindingRecord& record);
  void clear();
  // Keeps the position valid as long as it exists: it moves back when its record is removed.
  void track(const std::shared_ptr<BindingPosition>& position);
  std::size_t size() const { return size_; }

 private:
  struct RecordTraits {
    using Key = BindingRecord*;
    using Value = Nothing;
    using Lookup = Identity;
    static Identity lookup(const BindingRecord* record);
    static bool equal(const BindingRecord* record, const Identity& identity);
    static std::uint64_t hash(const Identity& identity, unsigned round);
  };

  // Never copied, so that every change works in place; grows without the pauses of a rehash.
  PersistentMap<RecordTraits> by_identity_;
  std::size_t size_ = 0;
  std::vector<std::weak_ptr<BindingPosition>> positions_;
};

}  // namespace leveret::exchange
