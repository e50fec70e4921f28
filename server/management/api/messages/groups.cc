#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "config/model/redelivery_keys.h"
#include "protocol/base/words.h"
#include "server/core/queues/delivery/message_field_reader.h"
#include "server/core/queues/inspection/browser.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/management/api/messages/browsing.h"
#include "server/management/api/messages/unacked.h"

// Lists the groups of a queue with x-group-by. A queue keeps only the hashes of keys, and may not
// have looked at its backlog yet, so this reads the messages on the worker thread.
namespace leveret::server {
namespace {

struct GroupTotals {
  std::optional<std::string> key;
  std::uint64_t ready = 0;
  std::uint64_t unacked = 0;
  MonotonicMs oldest_published_at = queue::kNever;
  std::vector<UnackedMessage> holders = {};  // The oldest delivery of each.
};

// Counts the messages of one queue by group. REQUIRES: the queue has group_by.
class GroupCensus {
 public:
  GroupCensus(Call& call, const QueueRow& row)
      : call_(call),
        row_(row),
        filter_(call),
        field_(config::parse_group_field(*row.listed.settings.group_by)),
        connections_(connections_with_unacked(call.node, row.state)) {
    count_unacked();
    count_ready();
  }

  bool is_complete() const { return is_complete_; }
  std::size_t size() const { return groups_.size(); }
  std::vector<const GroupTotals*> largest(std::size_t count) const {
    std::vector<const GroupTotals*> all;
    all.reserve(groups_.size());
    for (const auto& [key, group] : groups_) all.push_back(&group);
    std::ranges::sort(all, [](const GroupTotals* a, const GroupTotals* b) {
      return std::tie(b->ready, b->unacked, a->key) < std::tie(a->ready, a->unacked, b->key);
    });
    all.resize(std::min(count, all.size()));
    return all;
  }

 private:
  static constexpr std::size_t kGroupsMax = 100'000;
  static constexpr std::size_t kDeliveriesWithHolder = 10'000;
  static constexpr std::size_t kHoldersMax = 10;
  static constexpr MonotonicMs kTimeMaxMs = 20'000;

  // Returns null if the group is not listed.
  GroupTotals* add(const queue::Entry& entry) {
    config::rule::FieldSource& fields = reader_.open(*entry.message);
    fields.budget() = config::rule::WorkBudget();
    config::rule::Value value = fields.get(*field_);
    if (value.kind == config::rule::Value::Kind::kNull)
      value = reader_.read_large_body(*entry.message, *field_);
    const std::optional<queue::GroupKey> key = queue::group_key(value);
    auto at = groups_.find(key);
    if (at == groups_.end()) {
      const std::optional<std::string> name = queue::group_name(value);
      if (!filter_.matches(name.value_or(""))) return nullptr;
      if (groups_.size() == kGroupsMax) {
        is_complete_ = false;
        return nullptr;
      }
      at = groups_.emplace(key, GroupTotals{name}).first;
    }
    at->second.oldest_published_at = std::min(at->second.oldest_published_at, entry.published_at);
    return &at->second;
  }

  static void add_holder(const UnackedMessage& delivery, std::vector<UnackedMessage>* holders) {
    for (UnackedMessage& holder : *holders) {
      if (holder.connection != delivery.connection || holder.channel != delivery.channel ||
          holder.consumer != delivery.consumer)
        continue;
      if (delivery.held_ms > holder.held_ms) holder = delivery;
      return;
    }
    if (holders->size() < kHoldersMax) holders->push_back(delivery);
  }

  void count_unacked() {
    std::unordered_map<std::uint64_t, UnackedMessage> deliveries;
    for (const UnackedMessage& it :
         oldest_unacked_messages(call_.node, connections_, row_.listed.id, kDeliveriesWithHolder))
      deliveries.emplace(it.seq.value, it);
    QueueBrowser browser(call_.node.loops, row_.listed.id);
    browser.continue_at({.in_held = true, .end = UINT64_MAX});
    for (auto batch = browser.next_held(); !batch.empty() && has_time();
         batch = browser.next_held()) {
      for (const queue::HeldEntry& held : batch) {
        GroupTotals* group = held.is_dead ? nullptr : add(held.entry);
        if (group == nullptr) continue;
        ++group->unacked;
        const auto delivery = deliveries.find(held.entry.seq.value);
        if (delivery != deliveries.end()) add_holder(delivery->second, &group->holders);
      }
    }
  }

  void count_ready() {
    QueueBrowser browser(call_.node.loops, row_.listed.id);
    for (auto batch = browser.next(); !batch.empty() && has_time(); batch = browser.next()) {
      for (const queue::Entry& entry : batch) {
        if (GroupTotals* group = add(entry)) ++group->ready;
      }
    }
  }

  bool has_time() {
    call_.check_time();
    if (call_.node.clock().now_ms() - call_.started_at < kTimeMaxMs) return true;
    is_complete_ = false;
    return false;
  }

  Call& call_;
  const QueueRow& row_;
  const NameFilter filter_;
  const std::shared_ptr<const config::rule::Field> field_;
  const std::vector<ConnectionState> connections_;
  MessageFieldReader reader_;
  std::unordered_map<std::optional<queue::GroupKey>, GroupTotals> groups_;
  bool is_complete_ = true;
};

void write_group_totals(JsonWriter& out, const GroupTotals& group, MonotonicMs now) {
  out.field("key", group.key)
      .field("messages_ready", group.ready)
      .field("messages_unacknowledged", group.unacked)
      .field("age_ms", std::max<MonotonicMs>(now - group.oldest_published_at, 0));
  out.objects("holders", group.holders, [&](const UnackedMessage& it) { write_holder(out, it); });
}

HttpResponse get_message_groups(Call& call) {
  const auto count = whole_number<std::size_t>(value_or(call.request.query, "count", "100"));
  if (!count || *count == 0)
    throw std::invalid_argument("the parameter 'count' must be a number above 0");
  const QueueRows rows = readable_queue(call);
  if (!rows.front().listed.settings.group_by) {
    throw std::invalid_argument("queue '" + call["name"] +
                                "' has no groups; set x-group-by, or group-by in a policy");
  }
  const GroupCensus census(call, rows.front());
  const MonotonicMs now = call.node.clock().now_ms();
  return call.object([&](JsonWriter& out) {
    out.field("group_count", census.size()).field("complete", census.is_complete());
    out.array("groups", [&] {
      for (const GroupTotals* group : census.largest(*count)) {
        if (out.size() > call.list_max) break;
        out.object([&] { write_group_totals(out, *group, now); });
      }
    });
  });
}

}  // namespace

Endpoints group_endpoints() {
  return {{"GET", "queues/:vhost/:name/groups", Role::kManagement, get_message_groups}};
}

}  // namespace leveret::server
