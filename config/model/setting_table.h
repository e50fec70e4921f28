#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/arguments.h"
#include "config/model/definitions.h"
#include "config/model/setting_value.h"

namespace leveret::config {

inline constexpr std::string_view kDeadLetterExchange = "x-dead-letter-exchange";
inline constexpr std::string_view kQueueType = "x-queue-type";
inline constexpr std::string_view kMessageDeduplication = "x-message-deduplication";

// A queue argument, a policy key, or both. Declares, policies, the YAML loader, its schema, STOMP
// and the API all follow this row.
struct Setting {
  // A declare of another queue type is refused. A policy that has no key for a queue's type leaves
  // the queue to a weaker policy.
  enum Types : std::uint8_t {
    kClassicOnly = 1,
    kQuorumOnly = 2,
    kNoStreams = 3,
    kStreamOnly = 4,
    kAllTypes = 7,
    // Quorum queues, and classic queues if apply-to is classic_queues. In RabbitMQ and in earlier
    // releases the key passes over classic queues, and existing policies rely on that.
    kClassicIfNamed = 8 | kQuorumOnly
  };

  // Which value is in force if an argument, a policy and an operator policy compete.
  enum class Precedence : std::uint8_t {
    kArgumentFirst,  // then the operator policy
    kPolicyFirst,
    kPolicyFirstIfQuorum,
    kLowest,
    kLowestAboveZero,  // 0 means no limit.
    kAnyTrue,
  };

  // The member of QueueSettings. Both functions are null if the setting has none.
  struct Field {
    void (*store)(const protocol::FieldValue& value, std::int64_t number,
                  QueueSettings* out) = nullptr;
    // Returns nothing if the member is not set, and 0 if it is not a number.
    std::optional<long double> (*get)(const QueueSettings& settings) = nullptr;
  };

  struct PolicyKey {
    // Completes "VALUE is not a valid ...". It is empty for a key that is accepted and ignored.
    std::string_view what = {};
    bool is_for_operators = false;
    Precedence precedence = Precedence::kArgumentFirst;
    // These two are set if a policy differs from the argument.
    bool (*fits)(const protocol::FieldValue& value) = nullptr;
    std::uint8_t types = 0;
  };

  enum Flags : std::uint8_t {
    // Earlier releases refused the argument on this queue type, and did not compare it.
    kClassicRefused = kClassicOnly,
    kQuorumRefused = kQuorumOnly,
    // Earlier releases ignored it, so existing queues, policies and files may have invalid values.
    kArgumentWasIgnored = 8,
    kKeyWasIgnored = 16,
    kNoArgument = 32,  // although its name begins with x-
  };

  bool has(Flags flag) const { return (flags & flag) != 0; }
  bool is_argument() const { return name.starts_with("x-") && !has(kNoArgument); }
  bool is_known_to(QueueType type) const {
    return is_argument() && (types >> static_cast<int>(type) & 1) != 0;
  }
  bool was_refused_by(QueueType type) const { return (flags >> static_cast<int>(type) & 1) != 0; }
  // Checks an argument, and stores it if it is valid.
  Complaint read(const protocol::FieldValue& given, QueueSettings* out) const;
  void store(const protocol::FieldValue& given, QueueSettings* out) const;

  // These are for a policy key.
  std::string_view key() const {
    return is_argument() && name != kMessageDeduplication ? name.substr(2) : name;
  }
  bool fits(const protocol::FieldValue& given) const {
    return policy.fits != nullptr ? policy.fits(given) : value.check(given).empty();
  }
  std::uint8_t reached_types(ApplyTo apply_to) const;
  bool is_policy_key() const {
    return !is_argument() || !policy.what.empty() || policy.is_for_operators;
  }

  std::string_view name;
  Types types;
  ValueRule value = {};
  Field field = {};
  PolicyKey policy = {};
  std::uint8_t flags = 0;
  // A further check of a valid argument. *out has the arguments of the earlier rows.
  Complaint (*accept)(const protocol::FieldValue& value, QueueSettings* out) = nullptr;
};

// The arguments are in RabbitMQ's order, so that the same one of several errors is reported.
std::span<const Setting> all_settings();
// These two return null for an unknown name.
const Setting* find_queue_argument(std::string_view name);
const Setting* find_policy_key(std::string_view name);
std::vector<std::string_view> queue_argument_names();
std::vector<std::string_view> policy_key_names();

// "48h" or "1500ms", as a YAML file may have it.
std::string duration_with_unit(std::int64_t ms);
// The value of an argument or a policy key, for people.
std::string describe_setting_value(std::string_view name, const protocol::FieldValue& value);

// Names the keys that pass over classic queues although the policy's apply-to includes those, and
// says what to do. Empty if there are none.
std::string classic_queue_warning(const PolicyDefinition& policy);

}  // namespace leveret::config
