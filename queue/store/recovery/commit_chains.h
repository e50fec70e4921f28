#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "queue/store/records/message_record.h"
#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {

// During a replay: finds the commits of which only some records are in the journal.
class CommitChains {
 public:
  // One target of such a record.
  struct Fragment {
    QueueSeq place;
    JournalPlace record;
    std::uint64_t record_bytes = 0;
  };

  // Takes each record that has a ChainLink, in order. Returns true if it completes its commit.
  bool add(const MessageRecord& record, const JournalPlace& at, std::uint64_t bytes);
  // Call it after the last record.
  const std::vector<Fragment>& fragments() const { return fragments_; }

 private:
  std::vector<Fragment> fragments_;
  std::size_t open_from_ = 0;         // From this index on, the fragments belong to the open chain.
  std::optional<JournalPlace> next_;  // Where the open chain must continue.
};

}  // namespace leveret::queue::store
