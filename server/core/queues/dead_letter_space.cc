#include "server/core/queues/dead_letter_space.h"

#include <algorithm>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/paging.h"

namespace leveret::server {

bool JournalSpace::reserve(std::uint64_t bytes) {
  loop_.assert_home();
  const CommitPoint& commit_point = journal_of(loop_).commit_point();
  if (commit_point.full()) return false;
  if (std::exchange(iteration_at_, loop_.now()) != loop_.now()) reserved_bytes_ = 0;
  // Every other loop may be about to write as much as this one.
  std::uint64_t needed = reserved_bytes_ * loop_.loops().count() + bytes;
  // Until the journal's next file exists, only the disk knows whether it is full.
  queue::store::Store& store = commit_point.store();
  if (!store.journal().has_next()) needed = std::max(needed, store.journal_file_bytes() / 2);
  if (!commit_point.has_room(needed)) return false;
  reserved_bytes_ += bytes;
  return true;
}

bool JournalSpace::is_memory_short() const {
  loop_.assert_home();
  return paging_of(loop_).holds_deliveries();
}

}  // namespace leveret::server
