#include "server/tools/ctl/migrate/ledger.h"

#include <fmt/format.h>
#include <tuple>
#include <type_traits>
#include <utility>

#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl::migration {
namespace {

void visit_stored_fields(Balance& balance, const auto& visit) {
  visit("moved", balance.moved);
  visit("queued", balance.queued);
  visit("consumed", balance.consumed);
  visit("dropped", balance.dropped);
  visit("missing", balance.missing);
  visit("next_offset", balance.next_offset);
  visit("expected", balance.expected);
  visit("last_forwarded", balance.last_forwarded);
  visit("before_restart", balance.before_restart);
  visit("store_id", balance.seen.store_id);
  visit("epoch", balance.seen.epoch);
  visit("seen_consumed", balance.seen.consumed);
  visit("seen_dropped", balance.seen.dropped);
  visit("seen_purged", balance.seen.purged);
  visit("was_interrupted", balance.was_interrupted);
  visit("had_consumer", balance.had_consumer);
  visit("had_readers", balance.had_readers);
}

QueueReading reading_of(const QueueFacts& copy, const QueueFacts* original) {
  // Reading takes nothing out of a stream, and its retention is no loss.
  if (copy.is_stream()) return {.held = copy.figure("next_offset")};
  const JsonFields counts = copy.row().object("balance");
  const std::int64_t gone = counts.integer("acknowledged") + counts.integer("dead_lettered") +
                            counts.integer("discarded");
  QueueReading reading;
  reading.store_id = copy.row().flag("durable") ? copy.figure("store_id") : 0;
  reading.epoch = copy.figure("balance_epoch");
  reading.dropped = copy.sum("discarded", {"expired", "overflow"});
  reading.purged = copy.sum("discarded", {"purged", "queue_deleted"});
  reading.consumed = gone - reading.dropped - reading.purged;
  reading.held = counts.integer("entered") - gone;
  for (const char* key : {"message-ttl", "max-length", "max-length-bytes"})
    reading.has_stricter_limits |= original != nullptr && copy.is_stricter_than(*original, key);
  return reading;
}

}  // namespace

void Ledger::load() {
  for (const JsonFields& row : new_.list("global-parameters")) {
    if (!row.text("name").starts_with("migrate-") || !row.get("value").table()) continue;
    const JsonFields value = row.object("value");
    // Release 0.2.0 stored only the offsets of streams, and named them under the key "stream".
    const QueueName id{value.text_or("vhost"), value.text_or("queue", value.text_or("stream"))};
    if (row.text("name") != new_.name_for(id) || !old_.includes(value)) continue;
    visit_stored_fields(at(id), [&value](const char* key, auto& field) {
      field = static_cast<std::remove_reference_t<decltype(field)>>(
          value.get(key).integer().value_or(0));
    });
  }
  saved_ = balances_;
  is_loaded_ = true;
}

Balance* Ledger::find(const QueueName& id) {
  const auto found = balances_.find(id);
  return found == balances_.end() ? nullptr : &found->second;
}

void Ledger::observe(const QueueName& id, const QueueFacts* original, const QueueFacts* copy,
                     std::optional<std::int64_t> forwarded) {
  if (copy == nullptr) return at(id).observe(std::nullopt, forwarded);
  if (!copy->is_stream() && !copy->row().has("balance_epoch")) {
    throw Failure(EX_USAGE,
                  "This Leveret reports no balance of its queues. Upgrade it to the version of "
                  "leveretctl.");
  }
  // A queue that is being created or removed is listed without its counters.
  if (copy->is_stream() ? !copy->row().has("next_offset") : copy->figure("balance_epoch") == 0)
    throw Outage(fmt::format("The {} does not answer in Leveret.", copy->shown()));
  // The end offset of a stream can lag behind its confirms.
  if (copy->is_stream()) at(id).queued += std::exchange(at(id).missing, 0);
  at(id).had_readers |= copy->figure("consumers") > 0;
  at(id).observe(reading_of(*copy, original), forwarded);
}

void Ledger::save(const QueueName& id) {
  const std::string body = server::json_object([&](JsonWriter& out) {
    out.object("value", [&] {
      out.field("vhost", id.vhost).field("queue", id.name);
      visit_stored_fields(at(id),
                          [&out](const char* key, std::int64_t value) { out.field(key, value); });
    });
  });
  new_.request("PUT", "global-parameters/" + new_.name_for(id), body, /*may_be_missing=*/false);
  saved_[id] = at(id);
}

void Ledger::save_changes() {
  const auto figures = [](const Balance& it) {
    return std::tuple(it.moved, it.queued, it.was_interrupted, it.had_readers);
  };
  for (const auto& [id, balance] : balances_) {
    if (figures(balance) != figures(saved_[id])) save(id);
  }
}

std::int64_t Ledger::moved() const {
  std::int64_t total = 0;
  for (const auto& [id, balance] : balances_) total += balance.moved;
  return total;
}

std::vector<std::string> Ledger::table(std::map<QueueName, std::int64_t> left) const {
  Grid grid{{"vhost", "queue", "left", "moved", "queued", "consumed", "dropped", "missing"}};
  for (const auto& [id, balance] : balances_) left.try_emplace(id, 0);
  for (const auto& [id, count] : left) {
    const Balance it = balances_.contains(id) ? balances_.at(id) : Balance();
    grid.push_back({printable(id.vhost), printable(id.name)});
    for (const std::int64_t cell :
         {count, it.moved, it.queued, it.consumed, it.dropped, it.missing})
      grid.back().push_back(std::to_string(cell));
  }
  return aligned_lines(std::move(grid));
}

std::vector<std::string> Ledger::losses() const {
  std::vector<std::string> all;
  for (const auto& [id, balance] : balances_) {
    if (balance.missing == 0) continue;
    all.push_back(fmt::format(
        "Leveret cannot account for {} of the {}. Look for a purge, a deletion, a lower limit or a "
        "restart in its log. If they were consumed before that, or to accept the loss, run: "
        "leveretctl clear_global_parameter {}",
        count_of(balance.missing, "message"), id.shown(), new_.name_for(id)));
  }
  return all;
}

}  // namespace leveret::ctl::migration
