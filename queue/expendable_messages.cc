#include "queue/expendable_messages.h"

namespace leveret::queue {

ExpendableMessages::Found ExpendableMessages::find(std::uint64_t last_seq) {
  // Only a long search counts against the time of the event loop, so that a queue which stays full
  // keeps its limit with every publish.
  constexpr std::uint64_t kFreeSteps = 16;
  constexpr std::uint64_t kWorkPerStep = 64;
  const std::optional<std::uint64_t> revision = rule_->refresh();
  if (!revision) return {Found::Kind::kNeedsRule};
  if (std::exchange(revision_, *revision) != *revision) scan_.restart_at(0);
  std::uint64_t steps = 0;
  for (std::size_t level = 0; level < ready_.levels(); ++level) {
    while (ready_.size(level) > 0) {
      const PagedMessages::Located next = paged_.locate(level, scan_.next(level));
      if (next.seq == kEverything) break;
      if (!scan_.advance_to(level, next.seq)) continue;
      if (next.entry == nullptr) return {Found::Kind::kNeedsPage, level, next};
      std::uint64_t work = kWorkPerStep;
      if (rule_->applies_to(*next.entry, &work)) return {Found::Kind::kMessage, level, next};
      scan_.pass(level, next.seq);
      if (++steps <= kFreeSteps) continue;
      time_.spend(work);
      if (!time_.has_time()) return {Found::Kind::kNeedsTime};
    }
  }
  scan_.pass_all(last_seq);
  return {};
}

bool ExpendableMessages::includes(const Entry& entry) {
  std::uint64_t work = 0;
  return rule_->refresh() && rule_->applies_to(entry, &work);
}

}  // namespace leveret::queue
