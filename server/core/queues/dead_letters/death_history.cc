#include "server/core/queues/dead_letters/death_history.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/amqp10/header_mapping.h"
#include "queue/message/message_editor.h"
#include "server/core/queues/managed_queues.h"

namespace leveret::server {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;
using protocol::FieldValue;

std::string routing_keys(const Death& death, FieldTable headers) {
  std::string keys;
  protocol::append_array_string(keys, death.routing_key);
  for (const FieldValue& key : headers.get("CC").items()) {
    if (const auto text = key.string()) protocol::append_array_string(keys, *text);
  }
  return keys;
}

// The entries before this death, without the one that it replaces; that one's count in *count.
std::string others(FieldTable headers, const Death& death, std::int64_t* count,
                   std::optional<FieldTable>* replaced) {
  std::string kept;
  for (const FieldValue& item : headers.get("x-death").items()) {
    const auto entry = item.table();
    if (!entry) continue;
    if (entry->string_or("queue") == death.queue &&
        entry->string_or("reason") == reason_name(death.reason)) {
      *count = entry->integer_or("count", 1);
      *replaced = *entry;
    } else {
      protocol::append_array_table(kept, entry->bytes());
    }
  }
  return kept;
}

std::string new_entry(const protocol::BasicProperties& properties, FieldTable headers,
                      const Death& death) {
  FieldTableBuilder entry;
  entry.int64("count", 1)
      .string("reason", reason_name(death.reason))
      .string("queue", death.queue)
      .timestamp("time", static_cast<std::uint64_t>(death.seconds))
      .string("exchange", death.exchange)
      .array("routing-keys", routing_keys(death, headers));
  if (properties.expiration) entry.string("original-expiration", *properties.expiration);
  return entry.take();
}

// The entry again with its count raised, all else as it was.
std::string counted_entry(FieldTable entry, std::int64_t count, const Death& death) {
  FieldTableBuilder raised;
  for (const auto& field : entry) {
    if (field.name == "count") {
      raised.int64("count", count);
    } else if (field.name != protocol::amqp10::kFailuresField &&
               (!death.with_last_time || field.name != "last-time")) {
      raised.value(field.name, field.value);
    }
  }
  if (death.with_last_time)
    raised.timestamp("last-time", static_cast<std::uint64_t>(death.seconds));
  return raised.take();
}

// Without `end`: the number of all entries.
std::int64_t entries_before(FieldTable headers, std::optional<FieldTable> end = std::nullopt) {
  std::int64_t count = 0;
  for (const FieldValue& item : headers.get("x-death").items()) {
    const auto entry = item.table();
    if (entry && end && entry->bytes().data() == end->bytes().data()) break;
    count += entry ? 1 : 0;
  }
  return count;
}

template <typename Predicate>
bool any_cycle_queue(FieldTable headers, std::uint8_t own_deaths, const Predicate& matches) {
  // Newest first: a rejection on the way round means that a client decided it.
  for (const FieldValue& item : headers.get("x-death").items()) {
    const auto entry = item.table();
    if (!entry) continue;
    if (own_deaths != UINT8_MAX && own_deaths-- == 0) return false;
    const std::string_view queue = entry->string_or("queue");
    // In a subscription, the broker rejects what it cannot send, and would do so in every round.
    if (entry->string_or("reason") == "rejected" &&
        !managed_queues->traits_of(queue).is_subscription)
      return false;
    if (matches(queue)) return true;
  }
  return false;
}

}  // namespace

std::string_view reason_name(queue::DeadLetterReason reason) {
  switch (reason) {
    case queue::DeadLetterReason::kRejected:
      return "rejected";
    case queue::DeadLetterReason::kExpired:
      return "expired";
    case queue::DeadLetterReason::kMaxLength:
      return "maxlen";
    case queue::DeadLetterReason::kDeliveryLimit:
      return "delivery_limit";
  }
  return "";
}

DeathHistory DeathHistory::after(const protocol::BasicProperties& properties, const Death& death) {
  const FieldTable before = properties.header_table();
  std::int64_t count = 0;
  std::optional<FieldTable> replaced;
  const std::string rest = others(before, death, &count, &replaced);
  std::string deaths;
  std::string entry =
      replaced ? counted_entry(*replaced, count + 1, death) : new_entry(properties, before, death);
  const std::int64_t failures =
      std::int64_t{death.failures} + protocol::amqp10::failures_before_death(before.get("x-death"));
  if (failures > 0)
    entry += FieldTableBuilder().int64(protocol::amqp10::kFailuresField, failures).take();
  protocol::append_array_table(deaths, entry);
  deaths += rest;

  FieldTableBuilder headers;
  bool has_first = false;
  headers.copy_unless(before, [&](std::string_view name) {
    has_first |= name == "x-first-death-reason";
    return name == "x-death" || name == "x-last-death-exchange" || name == "x-last-death-queue" ||
           name == "x-last-death-reason" || (name == "CC" && !death.keep_cc);
  });
  headers.array("x-death", deaths);
  if (!has_first) {
    headers.string("x-first-death-exchange", death.exchange)
        .string("x-first-death-queue", death.queue)
        .string("x-first-death-reason", reason_name(death.reason));
  }
  headers.string("x-last-death-exchange", death.exchange)
      .string("x-last-death-queue", death.queue)
      .string("x-last-death-reason", reason_name(death.reason));
  DeathHistory history;
  history.headers_ = headers.take();
  // The new entry comes first. An own entry that it replaces has been counted already.
  const bool replaces_own = replaced && entries_before(before, replaced) < death.own_deaths;
  history.own_deaths_ = death.own_deaths;
  if (!replaces_own && death.own_deaths < UINT8_MAX) ++history.own_deaths_;
  return history;
}

std::vector<std::string_view> DeathHistory::cc_keys() const {
  std::vector<std::string_view> keys;
  for (const FieldValue& key : FieldTable(headers_).get("CC").items()) {
    if (const auto text = key.string()) keys.push_back(*text);
  }
  return keys;
}

bool DeathHistory::is_cycle(std::string_view queue) const {
  return any_cycle_queue(FieldTable(headers_), own_deaths_,
                         [queue](std::string_view name) { return name == queue; });
}

queue::MessageRef with_republished_deaths(const queue::MessageRef& message) {
  const FieldTable headers = headers_of(*message);
  const std::int64_t own = message->own_deaths();
  const std::int64_t republished =
      own == UINT8_MAX ? 0 : std::max<std::int64_t>(entries_before(headers) - own, 0);
  if (republished == headers.integer_or(kRepublishedDeathsHeader, 0)) return message;
  queue::MessageEditor editor(*message);
  editor.replace_headers({kRepublishedDeathsHeader}).int64(kRepublishedDeathsHeader, republished);
  return editor.build();
}

std::uint8_t own_deaths_from_link(FieldTable headers) {
  const std::int64_t republished =
      std::max<std::int64_t>(headers.integer_or(kRepublishedDeathsHeader, 0), 0);
  return static_cast<std::uint8_t>(
      std::clamp<std::int64_t>(entries_before(headers) - republished, 0, UINT8_MAX));
}

std::vector<std::string_view> cycle_queues(FieldTable headers, std::uint8_t own_deaths) {
  std::vector<std::string_view> names;
  any_cycle_queue(headers, own_deaths, [&names](std::string_view name) {
    names.push_back(name);
    return false;
  });
  return names;
}

}  // namespace leveret::server
