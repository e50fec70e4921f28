#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/field_table.h"

namespace leveret::config {

// Why a message has left the broker without being consumed.
enum class DiscardReason : std::uint8_t {
  kUnroutable,
  kExpired,
  kOverflow,
  kRejected,
  kDeliveryLimit,
  kDeadLetterCycle,
  kDuplicate,
  kPurged,
  kQueueDeleted,
  kUndeliverable,
};

// The names in policies, the API and the metrics, in the order of DiscardReason.
inline constexpr auto kDiscardReasonNames = std::to_array<std::string_view>(
    {"unroutable", "expired", "overflow", "rejected", "delivery_limit", "dead_letter_cycle",
     "duplicate", "purged", "queue_deleted", "undeliverable"});

constexpr std::size_t index_of(DiscardReason reason) {
  return static_cast<std::size_t>(reason);
}

using DiscardReasons = std::bitset<kDiscardReasonNames.size()>;

// The policy key that names the reasons which are counted, but not reported as losses.
inline constexpr std::string_view kExpectedDiscardsKey = "expected-discards";

// Reads a list of names, or a string of names with commas. "all" stands for every reason. Returns
// nothing for any other value.
std::optional<DiscardReasons> read_discard_reasons(const protocol::FieldValue& value);

}  // namespace leveret::config
