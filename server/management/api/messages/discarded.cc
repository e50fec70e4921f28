#include "server/management/api/messages/discarded.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/inspection/browser.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/browsing.h"
#include "server/management/api/messages/message_filter.h"
#include "server/management/api/messages/recorded_discard.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

std::optional<ListedQueue> listed_discarded_queue(const Call& call, const std::string& vhost) {
  std::vector<ListedQueue> found;
  call_on(call.node.loops.control(), [&](Loop& loop) {
    found = list_queues(loop.part<Control>(), {vhost, std::string(kDiscardedQueue)});
  });
  if (found.empty() || !found.front().settings.holds_discards) return std::nullopt;
  return std::move(found.front());
}

// Counts discarded messages by reason and source.
class DiscardedSummary {
 public:
  // Returns false if the summary has no room for another group.
  bool add(const queue::Message& message) {
    constexpr std::size_t kGroupsMax = 10'000;
    const RecordedDiscard discard(message);
    key_[0] = discard.reason;
    key_[1] = discard.kind();
    key_[2] = discard.source();
    if (groups_.size() == kGroupsMax && !groups_.contains(key_)) return false;
    Group& group = groups_[key_];
    ++group.messages;
    group.bytes += message.body_size();
    group.last_at = std::max(group.last_at, discard.time_ms);
    return true;
  }

  void write(JsonWriter& out) const {
    std::vector<std::pair<Key, Group>> sorted(groups_.begin(), groups_.end());
    std::sort(sorted.begin(), sorted.end(), [](const auto& a, const auto& b) {
      if (a.second.messages == b.second.messages) return a.first < b.first;
      return a.second.messages > b.second.messages;
    });
    out.objects("groups", sorted, [&](const auto& one) {
      const auto& [key, group] = one;
      out.field("reason", key[0]).field("kind", key[1]).field("source", key[2]);
      out.field("messages", group.messages).field("bytes", group.bytes);
      out.field("last_at", group.last_at);
    });
  }

 private:
  using Key = std::array<std::string, 3>;  // reason, kind and source
  struct Group {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::int64_t last_at = 0;
  };

  Key key_;  // reused, so that a message allocates nothing
  std::map<Key, Group> groups_;
};

HttpResponse summarize_discarded(Call& call) {
  refuse_extra_keys(call.body(), {"count", "filter"});
  const MessageFilter filter(call.body().object("filter"));
  const std::uint64_t most = call.body().count_or("count", UINT64_MAX);
  const std::optional<ListedQueue> kept = listed_discarded_queue(call, call["vhost"]);
  if (kept && !may_browse(call, *kept)) throw ApiError::not_authorised();
  call.time_max_ms = kRelocationTimeMs;
  DiscardedSummary summary;
  std::uint64_t searched = 0;
  const auto count_all = [&](QueueBrowser browser) {
    for (auto batch = browser.next(); !batch.empty(); batch = browser.next()) {
      for (const queue::Entry& entry : batch) {
        call.check_time();
        if (searched == most || (filter.matches(entry) && !summary.add(*entry.message)))
          return false;
        ++searched;
      }
    }
    return true;
  };
  const bool more = kept && !count_all({call.node.loops, kept->id});
  return call.object([&](JsonWriter& out) {
    out.field("kept", kept.has_value()).field("searched", searched).field("more", more);
    filter.write_undecided(out);
    summary.write(out);
  });
}

}  // namespace

bool sees_discarded_messages(Call& call, const std::string& vhost) {
  if (!call.has(Role::kAdministrator)) return false;
  const std::optional<ListedQueue> kept = listed_discarded_queue(call, vhost);
  return kept && may_browse(call, *kept);
}

Endpoints discarded_endpoints() {
  return {
      read_only({"POST", "discarded/:vhost/summary", Role::kAdministrator, summarize_discarded})};
}

}  // namespace leveret::server
