#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include <boost/intrusive/set.hpp>

#include "queue/containers/ring.h"
#include "queue/paging/page.h"
#include "queue/selection/message_groups.h"
#include "queue/selection/message_place.h"
#include "queue/selection/place_list.h"

namespace leveret::queue {

// The groups of a queue with x-group-concurrency, and the order in which they are served.
//
// A message is active while it is unacked or waits for a retry. A group below its limit of active
// messages offers its oldest other message. It then stands in the line of that message's priority
// level, which is sorted by ticket. Being served costs a group its ticket.
//
// Lifetime: a member of a FairDelivery. A reference to a group is valid until the next change.
class GroupTurns {
 public:
  struct Group : boost::intrusive::set_base_hook<boost::intrusive::optimize_size<true>> {
    std::uint64_t ticket = 0;  // 0: the group offers nothing.
    MessagePlace offered;      // Valid while it has a ticket.
    GroupKey key = 0;
    std::uint64_t active = 0;
    PageNumber parked_for = 0;  // It has left its line until this page is read.
    MessagePlace first;         // The oldest message that was never active. Seq 0: there is none.
    PlaceList followers;        // The messages behind `first`. Some may have left the queue.
    // The messages that were active before. A heap, oldest first; some may have left the queue.
    std::vector<MessagePlace, CountedAllocator<MessagePlace, EntryCount>> returned;
  };
  using Predicate = std::function<bool(MessagePlace)>;
  // Reports a group that enters a line with an old ticket, which a search may have passed.
  using OnRejoin = std::function<void(const Group&)>;

  // `exists` says whether a message is still ready or unacked.
  GroupTurns(std::size_t levels, Predicate exists, OnRejoin on_rejoin);
  GroupTurns(const GroupTurns&) = delete;
  GroupTurns& operator=(const GroupTurns&) = delete;
  ~GroupTurns();

  // Active messages per group; 0: any number.
  void set_limit(std::uint64_t limit);

  // The messages of one level that have no key form a group without a limit.
  // REQUIRES: messages come in their order.
  void add(std::optional<GroupKey> key, MessagePlace place);
  // For a message that was delivered before the groups were formed.
  void add_active(std::optional<GroupKey> key, MessagePlace place);
  // The message that the group offers becomes active.
  void serve(Group& group);
  // An active message can be delivered again. Other messages are ignored.
  void give_back(std::uint64_t seq);
  // A message has left the queue.
  void remove(std::uint64_t seq);
  // Catches up on removals and returns that were not reported. It looks up every message from
  // `oldest_seq` on, which is the oldest ready one, or kEverything.
  void sweep(const Predicate& is_active, std::uint64_t oldest_seq);
  // Whether most of the listed followers have left the queue.
  bool needs_sweep() const;

  // The first group in the line whose ticket is greater than `ticket`; null: none.
  Group* first_after(std::size_t level, std::uint64_t ticket);
  bool has_any_after(std::size_t level, std::uint64_t ticket) const {
    return !lines_[level].empty() && lines_[level].rbegin()->ticket > ticket;
  }

  void park(Group& group, PageNumber page);
  // The page for which groups have been parked longest; 0: none.
  PageNumber first_parked_page() const { return parked_pages_.empty() ? 0 : parked_pages_[0]; }
  // The groups of that page return to their lines.
  void unpark_first();

  std::uint64_t size() const { return groups_.size(); }
  // The number of groups that offer a message, in a line or parked.
  std::uint64_t offering() const { return offering_; }
  std::uint64_t active() const { return active_; }
  // An estimate of the memory for groups and followers.
  std::uint64_t bytes() const;
  // Of the groups at their limit, the one with the most ready messages. `head` is its oldest active
  // message. It visits all groups.
  std::optional<MessageGroups::Backlog> longest_blocked() const;

 private:
  // A message that is no follower.
  struct Tracked {
    Group* group = nullptr;
    std::uint8_t level = 0;
    bool is_active = false;
  };
  struct TicketOf {
    using type = std::uint64_t;
    const type& operator()(const Group& group) const { return group.ticket; }
  };
  using Line = boost::intrusive::set<Group, boost::intrusive::key_of_value<TicketOf>>;

  Group& group_for(std::optional<GroupKey> key, std::size_t level);
  void track(Group& group, MessagePlace place, bool is_active);
  void push_follower(Group& group, MessagePlace place);
  void promote_follower(Group& group);
  bool is_at_limit(const Group& group) const;
  // Seq 0: the group has no ready message.
  MessagePlace oldest_ready(Group& group);
  // Updates the group's offer and its place in line. Deletes the group if it is empty.
  void update(Group& group);
  void join_line(Group& group);
  void leave_line(Group& group);
  void withdraw_offer(Group& group);

  const Predicate exists_;
  const OnRejoin on_rejoin_;
  std::uint64_t limit_ = 0;
  CountedMap<std::unique_ptr<Group>> groups_;  // By key.
  CountedMap<Tracked, EntryCount> tracked_;    // By seq.
  std::vector<Line> lines_;                    // By level.
  Ring<PageNumber> parked_pages_;
  CountedMap<Ring<GroupKey>> parked_;  // By page. It may list groups that have moved on.
  std::uint64_t last_ticket_ = 0;
  std::uint64_t offering_ = 0;
  std::uint64_t active_ = 0;
  std::uint64_t followers_ = 0;
  std::uint64_t follower_bytes_ = 0;
  std::uint64_t stale_followers_ = 0;  // At most so many listed followers have left the queue.
};

}  // namespace leveret::queue
