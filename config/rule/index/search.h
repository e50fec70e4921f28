#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "config/rule/evaluate.h"
#include "config/rule/index/rule_index.h"
#include "protocol/base/persistent/epoch_set.h"
#include "protocol/base/persistent/hash.h"

namespace leveret::config::rule {

struct FieldTree;
struct IndexBranch;

// Searches indexes for one message at a time. It keeps its working memory, so that it allocates
// nothing after the first messages. The class is not thread-safe.
class IndexSearch {
 public:
  class Visitor {
   public:
    // Gets each entry that may match, once, and returns whether it does. With `is_certain`, the
    // index has proved that. Unless all entries are wanted, each one outranks the matches so far.
    virtual bool visit(const IndexEntry& entry, bool is_certain) = 0;
    // Gets entries whose path the message might have met, had it been readable. With `is_certain`,
    // the same is true of the rule. These calls come last, and may repeat an entry.
    virtual void visit_unread(const IndexEntry& /*entry*/, bool /*is_certain*/, ReadProblem) {}
    // A message pays for a limited number of such entries, and there may be more.
    virtual void skip_unread(ReadProblem) {}
    // Gets each step that has cost much or has exceeded the budget, with an entry that needs it.
    virtual void note_work(const IndexEntry& /*entry*/, std::uint64_t /*work*/) {}

   protected:
    ~Visitor() = default;
  };

  // Starts a message, for which several indexes may then be searched.
  void begin(Wanted wanted) {
    wanted_ = wanted;
    best_ = {};
    evaluations_ = 0;
    seen_.clear();
  }
  // Charges the message's budget, and stops when that is exceeded.
  void find(const RuleIndex& index, FieldSource& message, Visitor& visitor);
  // Visits only the entries that have a path without conditions, and charges nothing. A second call
  // for the same index and message does nothing.
  void find_unconditional(const RuleIndex& index, Visitor& visitor);

  // The subjects that were looked up since begin(), plus the visits that were not certain.
  std::uint64_t evaluations() const { return evaluations_; }

 private:
  class Walk;
  class UnreadWalk;
  struct HashOfAddress {
    std::uint64_t operator()(const void* at) const {
      return fold_multiply(reinterpret_cast<std::uintptr_t>(at), 0x9E3779B97F4A7C15u);
    }
  };
  // The values of a subject with [*].
  struct Points {
    std::vector<double> numbers;
    std::string bytes;
    // Offsets and sizes in `bytes`.
    std::vector<std::pair<std::size_t, std::size_t>> texts;
    std::vector<std::pair<std::size_t, std::size_t>> reversed_texts;
  };

  Wanted wanted_ = Wanted::kAll;
  Ranks best_;
  std::uint64_t evaluations_ = 0;
  // The branches whose subject could not be read, until the end of find().
  std::vector<std::pair<const IndexBranch*, ReadProblem>> unread_;
  EpochSet<const void*, HashOfAddress> seen_;
  // A stack of the members that both the message and the index have.
  std::vector<std::pair<const FieldTree*, Value>> members_;
  std::vector<Points> points_;  // One for each condition of a path, once an array is searched.
};

}  // namespace leveret::config::rule
