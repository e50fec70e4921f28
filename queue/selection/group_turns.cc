#include "queue/selection/group_turns.h"

#include <algorithm>
#include <utility>

#include "queue/memory/memory_count.h"

namespace leveret::queue {
namespace {

// Messages without a key use their level as the key. Real keys have this bit set.
constexpr GroupKey kRealKeyBit = GroupKey{1} << 63;
constexpr auto kTurnGroupBytes = static_cast<std::int64_t>(sizeof(GroupTurns::Group));

bool is_newer_place(MessagePlace a, MessagePlace b) {
  return a.seq > b.seq;
}

}  // namespace

GroupTurns::GroupTurns(std::size_t levels, Predicate exists, OnRejoin on_rejoin)
    : exists_(std::move(exists)), on_rejoin_(std::move(on_rejoin)), lines_(levels) {}

GroupTurns::~GroupTurns() {
  MemoryCount::add(-std::ssize(groups_) * kTurnGroupBytes);
}

void GroupTurns::set_limit(std::uint64_t limit) {
  if (std::exchange(limit_, limit) == limit) return;
  for (const auto& [key, group] : groups_) update(*group);
}

GroupTurns::Group& GroupTurns::group_for(std::optional<GroupKey> key, std::size_t level) {
  const auto [at, is_new] = groups_.try_emplace(key ? *key | kRealKeyBit : level);
  if (!is_new) return *at->second;
  at->second = std::make_unique<Group>();
  MemoryCount::add(kTurnGroupBytes);
  Group& group = *at->second;
  group.key = at->first;
  adjust_capacity(groups_);
  return group;
}

void GroupTurns::track(Group& group, MessagePlace place, bool is_active) {
  tracked_[place.seq] = {&group, static_cast<std::uint8_t>(place.level), is_active};
  adjust_capacity(tracked_);
}

void GroupTurns::add(std::optional<GroupKey> key, MessagePlace place) {
  // The message came through add_active(), and has been returned since.
  if (tracked_.contains(place.seq)) return;
  Group& group = group_for(key, place.level);
  if (group.first.seq != 0) return push_follower(group, place);
  group.first = place;
  track(group, place, /*is_active=*/false);
  update(group);
}

void GroupTurns::add_active(std::optional<GroupKey> key, MessagePlace place) {
  Group& group = group_for(key, place.level);
  track(group, place, /*is_active=*/true);
  ++group.active;
  ++active_;
  update(group);
}

void GroupTurns::push_follower(Group& group, MessagePlace place) {
  follower_bytes_ -= group.followers.encoded_bytes();
  group.followers.push_back(place);
  follower_bytes_ += group.followers.encoded_bytes();
  ++followers_;
}

void GroupTurns::promote_follower(Group& group) {
  group.first = {};
  follower_bytes_ -= group.followers.encoded_bytes();
  while (group.first.seq == 0 && !group.followers.empty()) {
    const MessagePlace next = group.followers.pop_front();
    --followers_;
    if (stale_followers_ > 0 && !exists_(next)) {
      --stale_followers_;
    } else {
      group.first = next;
      track(group, next, /*is_active=*/false);
    }
  }
  follower_bytes_ += group.followers.encoded_bytes();
}

void GroupTurns::serve(Group& group) {
  tracked_.at(group.offered.seq).is_active = true;
  ++group.active;
  ++active_;
  if (group.offered.seq == group.first.seq) {
    promote_follower(group);
  } else {
    std::ranges::pop_heap(group.returned, is_newer_place);
    group.returned.pop_back();
  }
  withdraw_offer(group);
  update(group);
}

void GroupTurns::give_back(std::uint64_t seq) {
  const auto at = tracked_.find(seq);
  if (at == tracked_.end() || !std::exchange(at->second.is_active, false)) return;
  Group& group = *at->second.group;
  --group.active;
  --active_;
  group.returned.push_back(MessagePlace::of(seq, at->second.level));
  std::ranges::push_heap(group.returned, is_newer_place);
  update(group);
}

void GroupTurns::remove(std::uint64_t seq) {
  const auto at = tracked_.find(seq);
  if (at == tracked_.end()) {
    stale_followers_ = std::min(stale_followers_ + 1, followers_);
    return;
  }
  Group& group = *at->second.group;
  if (at->second.is_active) {
    --group.active;
    --active_;
  }
  tracked_.erase(at);
  adjust_capacity(tracked_);
  if (seq == group.first.seq) promote_follower(group);
  update(group);
}

bool GroupTurns::needs_sweep() const {
  constexpr std::uint64_t kSlack = 1024;
  return stale_followers_ > kSlack + std::max(followers_ / 2, std::uint64_t{tracked_.size()});
}

void GroupTurns::sweep(const Predicate& is_active, std::uint64_t oldest_seq) {
  followers_ = follower_bytes_ = stale_followers_ = 0;
  for (const auto& [key, group] : groups_) {
    PlaceList listed = std::exchange(group->followers, {});
    while (oldest_seq != kEverything && !listed.empty()) {
      const MessagePlace place = listed.pop_front();
      if (place.seq >= oldest_seq && exists_(place)) push_follower(*group, place);
    }
  }
  std::vector<MessagePlace> places;
  places.reserve(tracked_.size());
  for (const auto& [seq, it] : tracked_) places.push_back(MessagePlace::of(seq, it.level));
  for (const MessagePlace place : places) {
    if (!exists_(place)) {
      remove(place.seq);
    } else if (!is_active(place)) {
      give_back(place.seq);
    }
  }
}

bool GroupTurns::is_at_limit(const Group& group) const {
  return limit_ > 0 && group.active >= limit_ && (group.key & kRealKeyBit) != 0;
}

MessagePlace GroupTurns::oldest_ready(Group& group) {
  auto& returned = group.returned;
  while (!returned.empty() && !tracked_.contains(returned.front().seq)) {
    std::ranges::pop_heap(returned, is_newer_place);
    returned.pop_back();
  }
  if (returned.empty()) {
    returned.shrink_to_fit();
    return group.first;
  }
  const bool first_is_older = group.first.seq != 0 && group.first.seq < returned.front().seq;
  return first_is_older ? group.first : returned.front();
}

void GroupTurns::update(Group& group) {
  const MessagePlace oldest = oldest_ready(group);
  if (oldest.seq == 0 || is_at_limit(group)) {
    withdraw_offer(group);
    if (group.active > 0) return;
    follower_bytes_ -= group.followers.encoded_bytes();
    MemoryCount::add(-kTurnGroupBytes);
    groups_.erase(groups_.find(group.key));
    adjust_capacity(groups_);
  } else if (group.ticket == 0 || group.offered.seq != oldest.seq) {
    // The group keeps its ticket. Otherwise it would starve while its oldest messages expire.
    leave_line(group);
    group.offered = oldest;
    join_line(group);
  }
}

void GroupTurns::join_line(Group& group) {
  group.parked_for = 0;
  Line& line = lines_[group.offered.level];
  if (group.ticket != 0) {
    line.insert(group);
    on_rejoin_(group);
  } else {
    ++offering_;
    group.ticket = ++last_ticket_;
    line.push_back(group);
  }
}

void GroupTurns::leave_line(Group& group) {
  group.parked_for = 0;
  if (group.is_linked()) lines_[group.offered.level].erase(Line::s_iterator_to(group));
}

void GroupTurns::withdraw_offer(Group& group) {
  leave_line(group);
  if (std::exchange(group.ticket, 0) != 0) --offering_;
}

GroupTurns::Group* GroupTurns::first_after(std::size_t level, std::uint64_t ticket) {
  Line& line = lines_[level];
  const auto at = ticket == 0 ? line.begin() : line.upper_bound(ticket);
  return at == line.end() ? nullptr : &*at;
}

void GroupTurns::park(Group& group, PageNumber page) {
  leave_line(group);
  group.parked_for = page;
  Ring<GroupKey>& keys = parked_[page];
  if (keys.empty()) parked_pages_.push_back(page);
  keys.push_back(group.key);
}

void GroupTurns::unpark_first() {
  const PageNumber page = parked_pages_.pop_front();
  const Ring<GroupKey>& keys = parked_.at(page);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto at = groups_.find(keys[i]);
    if (at != groups_.end() && at->second->parked_for == page) join_line(*at->second);
  }
  parked_.erase(page);
  adjust_capacity(parked_);
}

std::uint64_t GroupTurns::bytes() const {
  constexpr std::uint64_t kMapBytesPerGroup = 72;
  return groups_.size() * (sizeof(Group) + kMapBytesPerGroup) + follower_bytes_;
}

std::optional<MessageGroups::Backlog> GroupTurns::longest_blocked() const {
  std::optional<MessageGroups::Backlog> longest;
  for (const auto& [seq, it] : tracked_) {
    const Group& group = *it.group;
    if (!it.is_active || !is_at_limit(group)) continue;
    const std::uint64_t ready =
        group.followers.size() + group.returned.size() + (group.first.seq != 0 ? 1 : 0);
    if (!longest || ready > longest->followers ||
        (ready == longest->followers && seq < longest->head.seq))
      longest = MessageGroups::Backlog{MessagePlace::of(seq, it.level), ready};
  }
  return longest;
}

}  // namespace leveret::queue
