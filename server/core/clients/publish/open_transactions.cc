#include "server/core/clients/publish/open_transactions.h"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/refusals.h"
#include "protocol/base/mutex.h"
#include "server/core/clients/connection.h"
#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

std::uint64_t transaction_budget(const Loop& loop) {
  return connections_of(loop).settings()->memory.delivery_budget;
}

std::uint64_t reserve_for_smaller(std::uint64_t budget) {
  return budget / 8;
}

}  // namespace

// The connections that have used a transaction. Within the budget, nobody reads it.
struct OpenTransactions::Registry {
  struct Survey {
    std::uint64_t total = 0;
    std::uint64_t largest_message = 0;
    OpenTransactions* largest = nullptr;
  };

  static Registry& get() {
    static Registry registry;
    return registry;
  }

  Survey survey() const LV_REQUIRES(mutex) {
    Survey all;
    std::map<std::string_view, Survey> vhosts;
    for (OpenTransactions* member : members) {
      const std::uint64_t bytes = member->bytes();
      if (bytes == 0 || member->chosen_at_ != 0) continue;
      Survey& vhost = vhosts[member->vhost_];
      if (vhost.largest == nullptr || bytes > vhost.largest->bytes()) vhost.largest = member;
      vhost.total += bytes;
      all.total += bytes;
      all.largest_message = std::max(all.largest_message, member->largest_message_.load());
    }
    const auto total_of = [](const auto& entry) { return entry.second.total; };
    if (!vhosts.empty())
      all.largest = std::ranges::max_element(vhosts, {}, total_of)->second.largest;
    return all;
  }

  Mutex mutex;
  std::set<OpenTransactions*> members LV_GUARDED_BY(mutex);
};

OpenTransactions::OpenTransactions(Connection& connection)
    : connection_(connection), vhost_(connection.client().vhost_name()), id_(connection.id()) {
  Registry& registry = Registry::get();
  const Lock lock(registry.mutex);
  registry.members.insert(this);
}

OpenTransactions::~OpenTransactions() {
  Registry& registry = Registry::get();
  const Lock lock(registry.mutex);
  registry.members.erase(this);
}

void OpenTransactions::set_bytes(std::uint64_t bytes) {
  share_.set(bytes);
  bytes_.store(bytes, std::memory_order_relaxed);
}

ErrorResult OpenTransactions::charge(TransactionEntry& entry, std::uint64_t bytes) {
  if (!entry.is_linked()) entries_.push_back(entry);
  entry.bytes += bytes;
  if (share_.bytes() == 0 || bytes > largest_message_.load(std::memory_order_relaxed))
    largest_message_.store(bytes, std::memory_order_relaxed);
  set_bytes(share_.bytes() + bytes);

  const std::uint64_t budget = transaction_budget(connection_.loop());
  // A small connection needs no survey while the reserve lasts.
  const std::uint64_t reserve = reserve_for_smaller(budget);
  if (TransactionShare::total() <= budget + (share_.bytes() <= reserve ? reserve : 0) ||
      !enforce(connection_.loop(), budget, this, &entry))
    return std::nullopt;
  return config::precondition_error(fmt::format(
      "{} more than {} MiB of memory{}; commit more often, or raise memory_watermark",
      entry.bytes > budget ? "transaction takes" : "the open transactions of all clients take",
      budget >> 20, entry.bytes > budget ? "" : ", and this one is the largest holder"));
}

void OpenTransactions::release(TransactionEntry& entry) {
  entry.unlink();
  set_bytes(share_.bytes() - std::exchange(entry.bytes, 0));
}

bool OpenTransactions::is_largest(const TransactionEntry& entry) const {
  return std::ranges::none_of(
      entries_, [&entry](const TransactionEntry& other) { return other.bytes > entry.bytes; });
}

bool OpenTransactions::enforce(Loop& loop, std::uint64_t budget, const OpenTransactions* asker,
                               const TransactionEntry* entry) {
  const std::uint64_t reserve = reserve_for_smaller(budget);
  Registry& registry = Registry::get();
  const Lock lock(registry.mutex);
  while (true) {
    const Registry::Survey survey = registry.survey();
    // A single message may exceed the budget, because its client cannot commit any sooner.
    const std::uint64_t limit =
        asker == nullptr ? budget : std::max(budget, survey.largest_message + reserve);
    if (survey.total <= limit) return false;
    if (asker != nullptr && survey.largest == asker && asker->is_largest(*entry)) return true;
    if (survey.total <= limit + reserve) return false;
    survey.largest->wanted_total_ = limit + reserve;
    survey.largest->chosen_at_ = std::max<std::uint64_t>(survey.largest->bytes(), 1);
    // A connection that is moving between loops misses this, and acts at its next tick.
    loop.loops().send_to_all(loop, [id = survey.largest->id_](Loop& home) {
      if (Connection* chosen = connections_of(home).find(id))
        chosen->open_transactions().roll_back_if_chosen();
    });
  }
}

void OpenTransactions::shrink_all(Loop& loop) {
  if (is_meant_to_block(connections_of(loop).settings()->memory.watermark)) return;
  enforce(loop, transaction_budget(loop) / 4, nullptr, nullptr);
}

void OpenTransactions::roll_back_if_chosen() {
  const std::uint64_t chosen_at = chosen_at_;
  if (chosen_at == 0) return;
  std::vector<TransactionEntry*> largest_first;
  // After a commit in the meantime, somebody else is the largest holder.
  if (bytes() >= chosen_at / 2) {
    for (TransactionEntry& entry : entries_) largest_first.push_back(&entry);
  }
  std::ranges::sort(largest_first, std::greater(), &TransactionEntry::bytes);
  for (TransactionEntry* entry : largest_first) {
    if (TransactionShare::total() <= wanted_total_ || !connection_.is_open()) break;
    const std::string text = fmt::format(
        "the open transaction of {} KiB is rolled back, because memory is short and it is the "
        "largest holder; commit more often, or raise memory_watermark",
        entry->bytes >> 10);
    // An answer that is under way may need the transaction's channel.
    if (entry->roll_back && !connection_.is_paused()) {
      entry->roll_back(config::precondition_error(text));
    } else {
      connection_.interrupt(make_error(protocol::ReplyCode::kResourceError, text));
    }
  }
  chosen_at_ = 0;
}

}  // namespace leveret::server
