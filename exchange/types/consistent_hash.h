#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "config/model/exchange_rules.h"
#include "exchange/binding.h"
#include "exchange/matcher.h"
#include "protocol/amqp_error.h"
#include "protocol/base/persistent/map.h"
#include "protocol/base/persistent/shared_string.h"

namespace leveret::exchange {

// Refuses a binding key that is no weight, with RabbitMQ's 406 texts.
std::optional<protocol::AmqpError> validate_consistent_hash_binding(const Binding& binding);

// x-consistent-hash: one destination a message, found from the hash of its routing key, of a header
// or of a property. Keys are shared out in proportion to the weights, which are the binding keys.
// Which keys a destination gets depends on names and weights alone: not on the order of the
// bindings, and so, other than in RabbitMQ, not on a restart.
//
// Of several bindings of one destination the oldest counts, as in RabbitMQ; after a restart that is
// the one whose key is the first by its bytes. In RabbitMQ a destination gets nothing as soon as
// one of its bindings is gone; here the oldest that is left counts.
//
// Weighted rendezvous hashing: key and destination together give a number, the weight stretches it,
// and the best one wins. A new destination so wins keys from all others, each time as many as is
// its share, and none go from one of the old ones to another. To compare all would take too long
// for thousands, so it is done twice: among up to 256 groups, of which the names decide, and in
// one group. A message costs O(groups + destinations / groups), a change O(log n). A destination in
// a group with others also changes the weight of the group, so that its coming and going may move
// up to twice its share of the keys.
class ConsistentHashMatcher final : public Matcher {
 public:
  explicit ConsistentHashMatcher(config::HashSource source);

  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override;

 private:
  struct MemberName {
    std::string_view name;
    bool is_exchange;
  };
  struct MemberKey {
    SharedString name;
    bool is_exchange;
  };
  struct Member {
    Destination destination = Destination::queue({});
    // 0: not bound yet.
    std::uint32_t weight = 0;
    std::uint64_t hash = 0;
    // Weights of its other bindings in their order, four bytes each; empty for nearly all.
    SharedString later;
  };
  struct MemberTraits {
    using Key = MemberKey;
    using Value = Member;
    using Lookup = MemberName;
    static MemberName lookup(const MemberKey& key) { return {key.name.view(), key.is_exchange}; }
    static bool equal(const MemberKey& key, const MemberName& name);
    static std::uint64_t hash(const MemberName& name, unsigned round);
  };
  struct Group {
    // Of its members.
    std::uint64_t weight = 0;
    PersistentMap<MemberTraits> members;
  };
  struct GroupTraits {
    using Key = std::uint32_t;
    using Value = Group;
    using Lookup = std::uint32_t;
    static std::uint32_t lookup(std::uint32_t key) { return key; }
    static bool equal(std::uint32_t key, std::uint32_t other) { return key == other; }
    // Dense: as they are they make the flattest trie.
    static std::uint64_t hash(std::uint32_t key, unsigned) { return key; }
  };

  std::uint64_t hash_of(const RouteRequest& request) const;

  // Shared by clones.
  std::shared_ptr<const config::HashSource> source_;
  PersistentMap<GroupTraits> groups_;
};

}  // namespace leveret::exchange
