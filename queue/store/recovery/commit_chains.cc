#include "queue/store/recovery/commit_chains.h"

namespace leveret::queue::store {

bool CommitChains::add(const MessageRecord& record, const JournalPlace& at, std::uint64_t bytes) {
  const ChainLink link = *record.info.chain;
  const bool is_unbroken = link.is_first || next_ == at;
  next_.reset();
  if (link.is_first) open_from_ = fragments_.size();
  if (is_unbroken && link.is_last) {
    fragments_.resize(open_from_);
    return true;
  }
  if (is_unbroken) next_ = {at.file, at.offset + bytes};
  for (const MessageTarget& target : record.targets)
    fragments_.push_back({target.place, at, bytes});
  return false;
}

}  // namespace leveret::queue::store
