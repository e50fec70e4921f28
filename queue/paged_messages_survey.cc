#include <algorithm>
#include <vector>

#include "queue/paged_messages.h"

// Learns what the saved state does not say about a page. An unmeasured page counts as 0 bytes
// meanwhile, so a limit may act late, but never without cause.
namespace leveret::queue {

void PagedMessages::start_survey(Effects* effects) {
  to_survey_.clear();
  for (const auto& [number, page] : pages_) {
    page->values_unknown = settings_.deduplicates && page->stored && !page->resident;
    if (page->values_unknown || page->unmeasured) to_survey_.push_back(number);
  }
  // The newest page comes first, because publishers resend their latest messages.
  std::ranges::sort(to_survey_);
  continue_survey(effects);
}

void PagedMessages::continue_survey(Effects* effects) {
  surveying_ = 0;
  while (surveying_ == 0 && !to_survey_.empty()) {
    const auto found = pages_.find(to_survey_.back());
    to_survey_.pop_back();
    if (found == pages_.end()) continue;
    Page& page = *found->second;
    if (page.loading || !(page.unmeasured || page.values_unknown)) continue;
    read(page, effects);
    page.survey_only = true;
    surveying_ = page.number;
  }
}

bool PagedMessages::read_unknown_values(Deduplication& deduplication) {
  for (const auto& [number, page] : pages_) {
    if (!page->values_unknown) continue;
    const auto messages = reader_ == nullptr ? std::nullopt : reader_->read_now(page->location);
    if (!messages) return false;
    for (const LoadedMessage& loaded : *messages) {
      if (page->alive.contains(loaded.seq.value)) deduplication.add(*loaded.message, loaded.seq);
    }
    page->values_unknown = false;
  }
  return true;
}

}  // namespace leveret::queue
