#include "exchange/types/consistent_hash.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>
#include <string>
#include <utility>

#include "exchange/match_context.h"
#include "exchange/types/header_condition.h"
#include "protocol/base/assert.h"
#include "protocol/base/persistent/hash.h"
#include "protocol/properties.h"

namespace leveret::exchange {
namespace {

using config::HashSource;

constexpr unsigned kGroupBits = 8;

// The top bits; the trie of a group's members begins with the lowest.
std::uint32_t group_of(std::uint64_t member_hash) {
  return static_cast<std::uint32_t>(member_hash >> (64 - kGroupBits));
}

std::uint32_t weight_of(const BoundKey& binding) {
  std::uint32_t weight = 0;
  const auto error = config::parse_binding_weight(binding.routing_key.view(), &weight);
  LEVERET_ASSERT(!error);
  return weight;
}

std::string_view bytes_of(const std::uint32_t& weight) {
  return {reinterpret_cast<const char*>(&weight), sizeof weight};
}

std::uint32_t weight_at(std::string_view weights, std::size_t at) {
  std::uint32_t weight = 0;
  std::memcpy(&weight, weights.data() + at, sizeof weight);
  return weight;
}

// Who wins a key: each runner takes a time that the key's hash with its own draws from the
// exponential distribution of its weight; the first of n such wins in proportion to its weight.
class Race {
 public:
  explicit Race(std::uint64_t key_hash) : key_hash_(key_hash) {}

  // True if the runner is ahead of all before.
  bool leads(std::uint64_t runner_hash, double weight) {
    const std::uint64_t draw =
        fold_multiply(key_hash_ ^ 0x9E3779B97F4A7C15u, runner_hash ^ 0xD6E8FEB86659FD93u);
    // Even from 0 to below 1, with as many bits as a double has.
    const double even = static_cast<double>(draw >> 11) * 0x1p-53;
    // -ln(1 - x) is never below x: most runners need no logarithm.
    if (even >= best_ * weight) return false;
    const double time = -std::log1p(-even) / weight;
    if (time >= best_) return false;
    best_ = time;
    return true;
  }

 private:
  const std::uint64_t key_hash_;
  double best_ = std::numeric_limits<double>::infinity();
};

}  // namespace

std::optional<protocol::AmqpError> validate_consistent_hash_binding(const Binding& binding) {
  std::uint32_t weight = 0;
  return config::parse_binding_weight(binding.routing_key, &weight);
}

bool ConsistentHashMatcher::MemberTraits::equal(const MemberKey& key, const MemberName& name) {
  return key.is_exchange == name.is_exchange && key.name.view() == name.name;
}

std::uint64_t ConsistentHashMatcher::MemberTraits::hash(const MemberName& name, unsigned round) {
  return stable_hash(name.name, round * 2 + (name.is_exchange ? 1 : 0));
}

ConsistentHashMatcher::ConsistentHashMatcher(HashSource source)
    : source_(std::make_shared<const HashSource>(std::move(source))) {}

std::unique_ptr<Matcher> ConsistentHashMatcher::clone() const {
  return std::make_unique<ConsistentHashMatcher>(*this);
}

bool ConsistentHashMatcher::looks_beyond_keys() const {
  return source_->kind != HashSource::Kind::kRoutingKey;
}

void ConsistentHashMatcher::add(const BoundKey& binding) {
  const MemberName name{binding.destination_name.view(), binding.destination.is_exchange()};
  const std::uint64_t hash = MemberTraits::hash(name, 0);
  const std::uint32_t index = group_of(hash);
  const std::uint32_t weight = weight_of(binding);
  Group& group = *groups_.insert(index, [index] { return index; }).value;
  Member& member = *group.members
                        .insert(name,
                                [&] {
                                  return MemberKey{binding.destination_name, name.is_exchange};
                                })
                        .value;
  member.destination = binding.destination;
  if (member.weight > 0) {
    std::string later(member.later.view());
    member.later = SharedString(later.append(bytes_of(weight)));
    return;
  }
  member.hash = hash;
  member.weight = weight;
  group.weight += weight;
}

void ConsistentHashMatcher::remove(const BoundKey& binding) {
  const MemberName name{binding.destination_name.view(), binding.destination.is_exchange()};
  const std::uint32_t index = group_of(MemberTraits::hash(name, 0));
  const std::uint32_t weight = weight_of(binding);
  Group* group = groups_.edit(index);
  LEVERET_ASSERT(group != nullptr);
  Member* member = group->members.edit(name);
  LEVERET_ASSERT(member != nullptr);
  std::string later(member->later.view());
  if (member->weight != weight) {
    std::size_t at = 0;
    while (at < later.size() && weight_at(later, at) != weight) at += sizeof weight;
    LEVERET_ASSERT(at < later.size());
    member->later = SharedString(later.erase(at, sizeof weight));
    return;
  }
  group->weight -= weight;
  if (!later.empty()) {
    member->weight = weight_at(later, 0);
    group->weight += member->weight;
    member->later = SharedString(later.erase(0, sizeof weight));
    return;
  }
  group->members.erase(name);
  if (group->members.empty()) groups_.erase(index);
}

// What a message lacks counts as a value of its own: such messages all go to one destination, as in
// RabbitMQ.
std::uint64_t ConsistentHashMatcher::hash_of(const RouteRequest& request) const {
  constexpr std::uint64_t kMissing = 0;
  if (source_->kind == HashSource::Kind::kRoutingKey) return stable_hash(request.routing_key);
  if (source_->kind == HashSource::Kind::kHeader) {
    const auto value = request.headers.find(source_->header);
    if (!value) return kMissing;
    const PlainValue plain(*value);
    return stable_hash(plain.bytes(), static_cast<unsigned char>(plain.kind()));
  }
  protocol::BasicProperties properties;
  if (request.properties.empty() ||
      protocol::parse_properties(request.properties, &properties) != protocol::WireError::kNone) {
    return kMissing;
  }
  if (source_->kind == HashSource::Kind::kTimestamp) {
    if (!properties.timestamp) return kMissing;
    const std::uint64_t seconds = *properties.timestamp;
    return stable_hash({reinterpret_cast<const char*>(&seconds), sizeof seconds});
  }
  const auto& text = source_->kind == HashSource::Kind::kCorrelationId ? properties.correlation_id
                                                                       : properties.message_id;
  return text ? stable_hash(*text) : kMissing;
}

void ConsistentHashMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (groups_.empty()) return;
  const std::uint64_t hash = hash_of(request);
  Race between_groups(hash);
  const Group* group = nullptr;
  groups_.for_each([&](std::uint32_t index, const Group& runner) {
    // The hash of a group, different from all of its members'.
    const std::uint64_t group_hash = fold_multiply(index + 1, 0xA0761D6478BD642Fu);
    if (between_groups.leads(group_hash, static_cast<double>(runner.weight))) group = &runner;
  });
  Race in_group(hash);
  const Member* member = nullptr;
  group->members.for_each([&](const MemberKey&, const Member& runner) {
    if (in_group.leads(runner.hash, static_cast<double>(runner.weight))) member = &runner;
  });
  context.found.add(member->destination);
}

const TypeDefinition kConsistentHashType{
    [](const ExchangeSpec& spec) -> std::unique_ptr<Matcher> {
      return std::make_unique<ConsistentHashMatcher>(
          config::hash_source(protocol::FieldTable(spec.arguments)));
    },
    validate_consistent_hash_binding,
};

}  // namespace leveret::exchange
