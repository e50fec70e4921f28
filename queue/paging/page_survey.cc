#include "queue/paging/page_survey.h"

#include <algorithm>
#include <optional>

namespace leveret::queue {

void PageSurvey::start(bool deduplicates, Effects* effects) {
  to_survey_.clear();
  for (const auto& [number, page] : table_.pages) {
    page->values_unknown = deduplicates && page->stored && page->has_unread() && !page->is_dead;
    if (page->values_unknown || page->unmeasured) to_survey_.push_back(number);
  }
  // The newest page comes first, because publishers resend their latest messages.
  std::ranges::sort(to_survey_);
  read_next(effects);
}

void PageSurvey::read_next(Effects* effects) {
  surveying_ = 0;
  while (surveying_ == 0 && !to_survey_.empty()) {
    const auto found = table_.pages.find(to_survey_.back());
    to_survey_.pop_back();
    if (found == table_.pages.end()) continue;
    Page& page = *found->second;
    if (page.loading || !(page.unmeasured || page.values_unknown)) continue;
    request_read(page, effects);
    page.survey_only = true;
    surveying_ = page.number;
  }
}

bool PageSurvey::read_unknown_values(Deduplication& deduplication) {
  bool is_complete = true;
  for (const auto& [number, page] : table_.pages) {
    if (!page->values_unknown) continue;
    const auto messages = reader_ == nullptr ? std::nullopt : reader_->read_now(page->location);
    is_complete &= messages.has_value();
    if (!messages) continue;
    for (const LoadedMessage& loaded : *messages) {
      if (page->alive.contains(loaded.seq.value)) deduplication.add(*loaded.message, loaded.seq);
    }
    page->values_unknown = false;
  }
  return is_complete;
}

}  // namespace leveret::queue
