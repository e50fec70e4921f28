#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "config/rule/value.h"
#include "queue/containers/ring.h"
#include "queue/selection/message_place.h"

namespace leveret::queue {

// A hash of the value of x-group-by. If two values have the same hash, their messages are delivered
// one at a time as well, so a collision never breaks the order.
using GroupKey = std::uint64_t;

// Returns nothing for NULL, a table or an array. The number 42 and the text "42" have the same key,
// because clients disagree about the types of headers.
std::optional<GroupKey> group_key(const config::rule::Value& value);
// Returns the text that group_key() hashes, cut to 200 bytes.
std::optional<std::string> group_name(const config::rule::Value& value);

// The order within the groups of one queue.
//
// The oldest message of a group is its head. Only a head may be delivered, and it stays the head
// until it has left the queue. The other messages are followers. A group exists only while it has a
// head, and contains only the messages that a scan has reached.
class MessageGroups {
 public:
  // Whether a message is still ready or unacked.
  using Exists = std::function<bool(MessagePlace)>;

  // Returns true if the message is the head of its group. REQUIRES: messages come in their order.
  bool add(GroupKey key, MessagePlace place);
  bool is_head(std::uint64_t seq) const { return heads_.contains(seq); }
  // A message has left the queue. Returns the new head of its group, if there is one. A follower
  // that leaves stays listed until its turn comes, or until sweep().
  std::optional<MessagePlace> remove(std::uint64_t seq, const Exists& exists);
  // Forgets all messages that have left, and returns the new heads.
  std::vector<MessagePlace> sweep(const Exists& exists);

  std::uint64_t size() const { return groups_.size(); }
  // May include followers that have left.
  std::uint64_t followers() const { return followers_; }
  // An estimate of the memory for groups and followers.
  std::uint64_t bytes() const {
    return bytes_of(groups_) + bytes_of(heads_) + followers_ * sizeof(MessagePlace);
  }

  struct Backlog {
    MessagePlace head;
    std::uint64_t followers = 0;
  };
  // The group with the most followers, and of those the oldest. It visits all groups.
  std::optional<Backlog> longest_backlog() const;

 private:
  struct Head {
    GroupKey key = 0;
    MessagePlace place;
  };

  CountedMap<Ring<MessagePlace>> groups_;  // The followers, by key.
  CountedMap<Head> heads_;                 // By seq.
  std::uint64_t followers_ = 0;
};

}  // namespace leveret::queue
