#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/arguments.h"
#include "config/model/definitions.h"
#include "config/model/effective_policy.h"

// What a queue or an exchange keeps of an earlier configuration file, because the present one would
// drop waiting messages. Arguments need nothing here: the object simply keeps them.
namespace leveret::config {

inline constexpr std::string_view kOverflowKey = "overflow";
inline constexpr auto kDeadLetterKeys = std::to_array<std::string_view>(
    {"dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy"});

// For this policy key, the queue ignores the present policies of the file.
struct HeldKey {
  std::string key;
  // The policies of the earlier file that matched the queue. They have no other key.
  std::vector<PolicyDefinition> policies = {}, operator_policies = {};
};

struct QueueHold {
  static constexpr std::int64_t kNotHeld = -1;
  static constexpr std::int64_t kUnlimited = INT64_MAX;

  bool holds(std::string_view key) const;
  // Holds one more key. `in_force` has its value, unless that comes from a run-time policy.
  void add(HeldKey key, const QueueSettings& in_force);
  // The values below, as settings.
  QueueSettings values() const;
  // Returns the policies that apply in spite of the hold. `matched` are those that would apply
  // without it, and `of_run_time` those that would if the file had none.
  AppliedPolicies substitute(const AppliedPolicies& matched, const AppliedPolicies& of_run_time,
                             bool of_operator) const;
  // Gives the values below to the held keys that neither an argument nor a policy sets.
  void complete(EffectiveQueue* queue) const;
  // Release 0.4.0 stores only the values.
  void derive_keys();

  std::string vhost, name;
  // The values of the held keys. Release 0.4.0 reads them as the lowest value of each limit, so the
  // first also stands for `earlier_ttls`.
  std::int64_t message_ttl_ms = kNotHeld, expires_ms = kNotHeld;
  std::int64_t max_length = kNotHeld, max_length_bytes = kNotHeld;
  std::int64_t max_age_ms = kNotHeld, key_ttl_ms = kNotHeld;
  Overflow overflow = Overflow::kDropHead;
  std::optional<std::string> dead_letter_exchange, dead_letter_routing_key;
  std::optional<DeadLetterStrategy> dead_letter_strategy;
  // An earlier release has left tighter arguments unapplied. The hold does not end by itself.
  bool waits_for_reload = false;

  std::vector<HeldKey> keys;
  // What waiting messages keep of TTLs that the file has shortened, by the store's clock.
  std::vector<EarlierTtl> earlier_ttls;
};

// An alternate exchange that has left the file's policies, and that waiting messages may need.
struct AlternateHold {
  std::string vhost, exchange, alternate;
  std::string policy = {};  // that has set it
};

// A setting whose lower values drop messages.
struct QueueLimit {
  std::int64_t of(const QueueSettings& settings) const {
    return (settings.*setting).value_or(QueueHold::kUnlimited);
  }
  bool is_lowered(const QueueSettings& before, const QueueSettings& after) const {
    return of(after) < of(before);
  }
  // "10", "24h" or "none"
  std::string describe(const QueueSettings& settings) const;

  std::string_view key;
  std::optional<std::int64_t> QueueSettings::*setting;
  std::int64_t QueueHold::*held;
  bool is_duration = false;
};
inline constexpr QueueLimit kMessageTtlLimit{"message-ttl", &QueueSettings::message_ttl_ms,
                                             &QueueHold::message_ttl_ms, true};
inline constexpr QueueLimit kExpiresLimit{"expires", &QueueSettings::expires_ms,
                                          &QueueHold::expires_ms, true};
inline constexpr QueueLimit kLengthLimit{"max-length", &QueueSettings::max_length,
                                         &QueueHold::max_length};
inline constexpr QueueLimit kBytesLimit{"max-length-bytes", &QueueSettings::max_length_bytes,
                                        &QueueHold::max_length_bytes};
inline constexpr QueueLimit kAgeLimit{"max-age", &QueueSettings::max_age_ms, &QueueHold::max_age_ms,
                                      true};
inline constexpr std::array kQueueLimits{kMessageTtlLimit, kExpiresLimit, kLengthLimit, kBytesLimit,
                                         kAgeLimit};

// Whether `after` can drop or refuse a message that `before` would keep.
bool is_tighter(const QueueSettings& before, const QueueSettings& after);
// Whether some message would expire sooner with `after`.
bool shortens_ttl(const QueueSettings& before, const QueueSettings& after);
bool have_same_dead_letter_route(const QueueSettings& a, const QueueSettings& b);

}  // namespace leveret::config
