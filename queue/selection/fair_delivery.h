#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "queue/selection/group_turns.h"
#include "queue/selection/read_allowance.h"
#include "queue/selection/selection.h"

namespace leveret::queue {

// The search of a queue with x-group-concurrency. It takes the place of the Selection's scans, and
// Selection documents the functions that both have. README.md in this folder explains the design.
//
// Lifetime: a member of its Selection, as is everything that it is given.
class FairDelivery {
 public:
  using Found = Selection::Found;

  FairDelivery(Selection& selection, const Selection::Parts& parts, MessageInspector& inspector,
               const RetryWaits& waits, const MessageGroups::Exists& exists,
               const Selection::Unacked& unacked);

  GroupTurns& turns() { return turns_; }

  // Adds the newest message to its group, if all earlier ones are in theirs.
  void note_published(const Entry& entry);
  // Goes on adding the backlog to its groups. False: deliveries must wait for more of that.
  bool index_backlog(MonotonicMs now, Effects* effects);
  // While this is true, further messages join their groups only if consumers have nothing else.
  bool is_index_full() const;

  // REQUIRES: note_published(entry).
  ConsumerGroup* offer(const Entry& entry);
  Found find_for_consumers(MonotonicMs now, Effects* effects);
  Found find_for_get(MonotonicMs now, Effects* effects);
  // The result of the last search is being delivered.
  void take(const Entry& entry, MonotonicMs now);
  void sweep();

  // When a search that has put off reading a page wants to be repeated; kNever: none has.
  MonotonicMs wait_until() const { return wait_until_; }
  // Returns true if that time has come.
  bool end_wait(MonotonicMs now);
  // The message that a search has last waited for. It must stay in memory once it is there.
  std::optional<MessagePlace> awaited() const { return awaited_; }

  bool has_more_for(const ConsumerGroup& consumers) const;
  bool is_behind() const;
  bool lags() const;
  // Whether a group offers a message that every active consumer's rule has refused.
  bool has_unmatched();

 private:
  bool has_indexed_all() const;
  // Rules that have passed the group's ticket must look at it again.
  void offer_again(const GroupTurns::Group& group);
  // Lists the consumers with credit in takers_, and returns whether there are any.
  bool list_takers();
  // The ticket up to which all takers have refused the offers of this level.
  std::uint64_t refused_up_to(std::size_t level) const;
  // Returns the first of takers_ that matches the group's offer. Null: none, or the time is up.
  ConsumerGroup* choose_taker(const GroupTurns::Group& group, const Entry& entry);
  Found search(MonotonicMs now, Effects* effects);
  // Adds messages to their groups even if the index is full. False: it must wait for a page or
  // time.
  bool index_more(Effects* effects);
  // The group whose turn it is, among those that some taker has not refused; null: none.
  GroupTurns::Group* next_offer();
  // With an empty result, the search goes on.
  Found try_offer(GroupTurns::Group& group, MonotonicMs now, Effects* effects);
  // Has the page with the group's offer read, or parks the group. False: the search must wait.
  bool read_or_park(GroupTurns::Group& group, PageNumber page, Effects* effects);
  // Ends the wait of the groups that were parked first. False: too many reads are under way.
  bool unpark(Effects* effects);
  // The same result. The page may be in memory already, or gone.
  bool start_read(PageNumber number, Effects* effects);
  // Whether takers that find nothing in memory may have a page read beyond the allowance. If not,
  // this sets wait_until().
  bool may_exceed_allowance(MonotonicMs now);

  Selection& selection_;
  const Selection::Parts& parts_;
  MessageInspector& inspector_;
  const RetryWaits& waits_;
  GroupTurns turns_;
  ReadAllowance allowance_;
  // Deliveries wait for the first pass over the backlog until then. Nothing: it has not begun.
  std::optional<MonotonicMs> first_pass_until_;
  MonotonicMs delivered_at_ = 0;
  MonotonicMs wait_until_ = kNever;
  std::optional<MessagePlace> awaited_;

  // The state of one search.
  std::vector<ConsumerGroup*> takers_;  // In the order of their turns. Empty for basic.get.
  GroupTurns::Group* found_ = nullptr;
};

}  // namespace leveret::queue
