#pragma once

#include <vector>

#include "queue/containers/deduplication.h"
#include "queue/paging/page_table.h"

namespace leveret::queue {

// Reads the pages whose bytes or deduplication values are unknown, one at a time and in the
// background. An unmeasured page counts as 0 bytes, so a limit may act late, but never without
// cause.
class PageSurvey {
 public:
  PageSurvey(const PageTable& table, PageReader* reader) : table_(table), reader_(reader) {}

  // Call this after a restart, and when deduplication is turned on or off.
  void start(bool deduplicates, Effects* effects);
  // The page has been read or dropped.
  void note_done(PageNumber number, Effects* effects) {
    if (number == surveying_) read_next(effects);
  }
  // Adds the values of the pages that the survey has not reached. Blocks while it reads them.
  // Returns false if some pages are left.
  bool read_unknown_values(Deduplication& deduplication);

 private:
  void read_next(Effects* effects);

  const PageTable& table_;
  PageReader* const reader_;
  std::vector<PageNumber> to_survey_;
  PageNumber surveying_ = 0;  // The page that the survey waits for.
};

}  // namespace leveret::queue
