#include <algorithm>
#include <vector>

#include "queue/implicit_priority.h"
#include "queue/message_queue.h"

// Turns implicit priorities on and off. A page holds the messages of one priority level, and
// sorting a backlog again would mean reading and writing all of it. So a queue keeps its levels for
// as long as it has pages.
namespace leveret::queue {

void MessageQueue::use_implicit_priorities(bool implicit) {
  if (implicit == ready_.has_implicit_priorities()) return;
  ready_ =
      ReadyList(implicit ? kImplicitPriorityMax : settings_.max_priority.value_or(0), implicit);
  // Groups and scans know messages by their levels.
  if (selection_) selection_->regroup(unacked_in_groups());
}

void MessageQueue::review_priorities() {
  if (ready_.empty() && !paged_.has_pages()) use_implicit_priorities(settings_.implicit_priorities);
}

void MessageQueue::restore_priorities(const std::vector<Page>& pages) {
  const auto page =
      std::find_if(pages.begin(), pages.end(), [](const Page& it) { return it.count > 0; });
  if (page != pages.end()) use_implicit_priorities(page->implicit_priorities);
}

}  // namespace leveret::queue
