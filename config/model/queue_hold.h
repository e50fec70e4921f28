#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "config/model/arguments.h"

namespace leveret::config {

// Settings that a queue keeps in spite of the configuration file, because the file's would drop its
// messages. A queue with a hold also keeps its arguments.
struct QueueHold {
  static constexpr std::int64_t kNotHeld = -1;
  static constexpr std::int64_t kUnlimited = INT64_MAX;

  // The hold that turns `computed` into `wanted`, as far as that drops fewer messages.
  static QueueHold between(const QueueSettings& computed, const QueueSettings& wanted);
  static QueueHold without_limits();
  void apply_to(QueueSettings* settings) const;

  std::string vhost, name;
  // The lowest value of each limit.
  std::int64_t message_ttl_ms = kNotHeld, expires_ms = kNotHeld;
  std::int64_t max_length = kNotHeld, max_length_bytes = kNotHeld;
  std::int64_t max_age_ms = kNotHeld, key_ttl_ms = kNotHeld;
  Overflow overflow = Overflow::kDropHead;  // kDropHead: not held
  // If there is an exchange, all three replace the queue's.
  std::optional<std::string> dead_letter_exchange, dead_letter_routing_key;
  std::optional<DeadLetterStrategy> dead_letter_strategy;
  // An earlier release has left tighter arguments unapplied. The hold does not end by itself.
  bool waits_for_reload = false;

  bool operator==(const QueueHold&) const = default;
};

// An alternate exchange that has left the file's policies, and that waiting messages may need.
struct AlternateHold {
  std::string vhost, exchange, alternate;
};

// A setting whose lower values drop messages.
struct QueueLimit {
  std::int64_t of(const QueueSettings& settings) const {
    return (settings.*setting).value_or(QueueHold::kUnlimited);
  }
  // "max-length none -> 10"
  std::string describe_change(const QueueSettings& before, const QueueSettings& after) const;

  const char* key;
  std::optional<std::int64_t> QueueSettings::*setting;
  std::int64_t QueueHold::*held;
};
inline constexpr QueueLimit kMessageTtlLimit{"message-ttl", &QueueSettings::message_ttl_ms,
                                             &QueueHold::message_ttl_ms};
inline constexpr QueueLimit kExpiresLimit{"expires", &QueueSettings::expires_ms,
                                          &QueueHold::expires_ms};
inline constexpr QueueLimit kLengthLimit{"max-length", &QueueSettings::max_length,
                                         &QueueHold::max_length};
inline constexpr QueueLimit kBytesLimit{"max-length-bytes", &QueueSettings::max_length_bytes,
                                        &QueueHold::max_length_bytes};
inline constexpr QueueLimit kAgeLimit{"max-age", &QueueSettings::max_age_ms,
                                      &QueueHold::max_age_ms};
inline constexpr QueueLimit kKeyTtlLimit{"key-ttl", &QueueSettings::key_ttl_ms,
                                         &QueueHold::key_ttl_ms};
inline constexpr std::array kQueueLimits{kMessageTtlLimit, kExpiresLimit, kLengthLimit,
                                         kBytesLimit,      kAgeLimit,     kKeyTtlLimit};

// Returns `before` with those changes of `after` that drop fewer messages. The dead-letter route
// changes only if `before` has none.
QueueSettings loosened(QueueSettings before, const QueueSettings& after);
// Whether `after` can drop or refuse a message that `before` would keep.
bool is_tighter(const QueueSettings& before, const QueueSettings& after);
bool have_same_dead_letter_route(const QueueSettings& a, const QueueSettings& b);

}  // namespace leveret::config
