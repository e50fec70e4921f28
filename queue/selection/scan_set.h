#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "config/rule/index/search.h"
#include "queue/containers/consumer_set.h"
#include "queue/selection/message_place.h"
#include "queue/selection/scan.h"

namespace leveret::queue {

// The scans of a queue's consumers. Groups of consumers that are up to date share one scan, which
// looks each message up in an index of their rules. The own scan of a sharing group has only notes:
// the messages that the shared scan has found for it. So a message costs nothing for the sharing
// groups that it does not concern.
//
// Lifetime: a member of a Selection. The ConsumerSet reports its changes while this object lives.
class ScanSet final : private config::rule::IndexSearch::Visitor {
 public:
  using Group = ConsumerGroup;
  struct Candidate {
    Group* group;
    bool is_certain;  // Its rule need not be evaluated.
  };

  explicit ScanSet(ConsumerSet& consumers);
  ScanSet(const ScanSet&) = delete;
  ScanSet& operator=(const ScanSet&) = delete;
  ~ScanSet();

  void add(Group& group);
  void remove(Group& group);
  // The group's credit or its notes may have changed.
  void update(Group& group);

  // Null if no group shares it.
  Scan* shared() { return sharing_ > 0 ? &shared_ : nullptr; }
  bool shared_has_credit() const { return with_credit_ > 0; }
  // As of the last refresh(): whether a sharing group has notes.
  bool has_notes() const { return with_notes_ > 0; }
  // The groups that scan alone, and the sharing groups that have both credit and notes. Until the
  // next refresh(), it also has the groups for which that is no longer true.
  const std::vector<Group*>& listed() const { return listed_; }
  // Updates listed(), and lets the groups share that have seen all messages.
  void refresh(std::uint64_t last_seq) {
    if (sharing_ > 0 || may_share()) refresh_listed(last_seq);
  }
  // All scans start again at the front of the queue.
  void restart();

  // Returns the sharing groups whose rules may match. The result is valid until the next call.
  const std::vector<Candidate>& find(config::rule::FieldSource& message);
  // Leaves a message for a sharing group. A group that has too many notes goes on alone instead.
  // REQUIRES: the shared scan has not passed the message yet.
  void note(Group& group, MessagePlace place);

  // A group that scans alone has evaluated its rule in vain.
  void count_miss() { ++misses_; }
  // Consumers that start on a backlog scan alone. Once that has cost more than a new pass over the
  // `ready` messages would, this function makes all groups share such a pass.
  void merge_if_cheaper(std::uint64_t ready, bool is_paged);

 private:
  // With fewer rules, evaluating them costs less than the index.
  static constexpr std::size_t kSharingRulesMin = 4;

  bool may_share() const { return rules_ >= kSharingRulesMin && !consumers_.has_single_active(); }
  bool visit(const config::rule::IndexEntry& entry, bool is_certain) override;
  void visit_unread(const config::rule::IndexEntry& entry, bool is_certain,
                    config::rule::ReadProblem problem) override;
  void refresh_listed(std::uint64_t last_seq);
  void set_sharing(Group& group, bool shares);

  ConsumerSet& consumers_;
  config::rule::RuleIndex index_;  // Of all groups.
  config::rule::IndexSearch search_;
  std::vector<Candidate> candidates_;
  Scan shared_;
  std::vector<Group*> listed_;
  std::size_t rules_ = 0;
  // The number of sharing groups, and of those among them that have credit or notes.
  std::size_t sharing_ = 0;
  std::size_t with_credit_ = 0;
  std::size_t with_notes_ = 0;
  std::uint64_t misses_ = 0;
};

}  // namespace leveret::queue
