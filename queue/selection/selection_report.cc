#include <algorithm>

#include "queue/selection/fair_delivery.h"
#include "queue/selection/scan_set.h"
#include "queue/selection/selection.h"

// What a selection says about the messages that it does not deliver.
namespace leveret::queue {

std::optional<std::string> Selection::group_name_of(const Entry* entry) {
  if (entry == nullptr || !inspector_.has_groups()) return std::nullopt;
  inspector_.forget();
  return group_name(inspector_.group_value(*entry));
}

std::optional<std::string> Selection::group_of_unacked(MessageSeq seq) {
  return group_name_of(parts_.find_unacked(seq.value));
}

std::optional<BlockedGroup> Selection::most_blocked_group() {
  const auto backlog = fair_ ? fair_->turns().longest_blocked() : groups_.longest_backlog();
  if (!backlog) return std::nullopt;
  const MessagePlace head = backlog->head;
  const PagedMessages::Located ready = parts_.paged.locate(head.level, head.seq);
  auto name = group_name_of(ready.seq == head.seq ? ready.entry : parts_.find_unacked(head.seq));
  if (!name) return std::nullopt;
  return BlockedGroup{std::move(*name), std::min(backlog->followers, parts_.ready.size())};
}

SelectionCounts Selection::counts() const {
  SelectionCounts counts{waits_.size(), groups_.size(), count_unmatched(), inspector_.too_costly(),
                         ungrouped_};
  counts.unread = inspector_.unread();
  counts.read_problem = inspector_.read_problem();
  counts.is_paced = pace_.is_waiting();
  counts.memory = waits_.bytes() + groups_.bytes();
  if (fair_) {
    counts.memory += fair_->turns().bytes();
    counts.groups = fair_->turns().size();
    counts.has_free_group = fair_->turns().offering() > 0 || grouped_up_to_ < parts_.last_seq;
  }
  if (parts_.settings.limits_groups()) {
    for (const auto& consumer : parts_.consumers.all())
      counts.auto_ack_consumers += consumer->no_ack ? 1 : 0;
  }
  return counts;
}

std::uint64_t Selection::count_unmatched() const {
  if (fair_) return fair_->has_unmatched() ? 1 : 0;
  std::vector<const Scan*> scans;
  for (const auto& group : parts_.consumers.groups()) {
    if (!parts_.consumers.is_active(*group)) continue;
    if (!group->selector) return 0;
    scans.push_back(&group->scan);
  }
  if (scans.empty()) return 0;
  if (const Scan* shared = scans_->shared()) scans.push_back(shared);
  const std::uint64_t ready = parts_.ready.size();
  const auto has_seen_all = [this](const Scan* scan) {
    return scan->has_seen_all(parts_.last_seq);
  };
  if (std::ranges::all_of(scans, has_seen_all))
    return ready - std::min(ready, waits_.size() + yielded_.size() + groups_.followers());
  // Busy consumers have not seen everything, but they may all have passed the oldest message.
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    const std::uint64_t oldest = parts_.paged.locate(level, 0).seq;
    const auto has_passed = [&](const Scan* scan) { return scan->next(level) > oldest; };
    const bool may_follow = groups_.followers() > 0 && !groups_.is_head(oldest);
    if (!may_follow && !waits(oldest) && std::ranges::all_of(scans, has_passed)) return 1;
  }
  return 0;
}

}  // namespace leveret::queue
