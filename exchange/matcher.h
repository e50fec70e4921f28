#pragma once

#include <memory>
#include <optional>

#include "exchange/binding.h"
#include "exchange/destination_set.h"
#include "protocol/amqp_error.h"
#include "protocol/base/persistent/shared_string.h"

namespace leveret::exchange {

struct MatchContext;
struct RouteRequest;

// A binding as its source exchange sees it.
struct BoundKey {
  SharedString routing_key;
  SharedString arguments;  // entries of the arguments table
  Destination destination;
  SharedString destination_name = {};
  std::int64_t ordinal = 0;  // see Binding
  std::uint64_t id = 0;      // no other binding has it as long as this one is there
};

// The bindings of one exchange: what an exchange type is.
//
// A value behind a pointer: clone() costs O(1), add() and remove() cost O(log n) and leave clones
// as they were. match() is const and may run on many threads at once; the others belong to the
// thread of the RouteBuilder.
class Matcher {
 public:
  virtual ~Matcher() = default;

  virtual std::unique_ptr<Matcher> clone() const = 0;
  // A policy has changed the exchange.
  virtual void configure(const ExchangeSpec& /*spec*/) {}
  virtual void add(const BoundKey& binding) = 0;
  // REQUIRES: the same binding was added and not removed since.
  virtual void remove(const BoundKey& binding) = 0;
  // Gives every destination of the message to context.found, each as often as is convenient.
  // Allocates nothing once the context's memory has grown.
  virtual void match(const RouteRequest& request, MatchContext& context) const = 0;
  // Whether match() looks at more than the message's routing keys: its headers or properties, or
  // chance. What it gives must then not be kept for the next message with the same keys.
  virtual bool looks_beyond_keys() const { return false; }
  // Neither a binding nor an alternate exchange has taken a message. Any thread.
  virtual void note_unroutable() const {}
};

// What the file of an exchange type defines for its line in config/model/exchange_types.h.
struct TypeDefinition {
  std::unique_ptr<Matcher> (*make_matcher)(const ExchangeSpec&) = nullptr;
  // Why the type refuses a binding. Null: it takes all.
  std::optional<protocol::AmqpError> (*validate)(const Binding&) = nullptr;
};
#define LEVERET_DECLARE_TYPE(enumerator, name) extern const TypeDefinition enumerator##Type;
LEVERET_EXCHANGE_TYPES(LEVERET_DECLARE_TYPE)
#undef LEVERET_DECLARE_TYPE

// TypeDefinition::make_matcher of a type that has no arguments.
template <typename Type>
std::unique_ptr<Matcher> make_plain(const ExchangeSpec& /*spec*/) {
  return std::make_unique<Type>();
}

const TypeDefinition& definition_of(ExchangeType type);

// An exchange type without bindings yet.
std::unique_ptr<Matcher> make_matcher(const ExchangeSpec& spec);

}  // namespace leveret::exchange
