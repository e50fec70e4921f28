#include "queue/selection/message_groups.h"

#include <array>
#include <charconv>
#include <string_view>
#include <utility>

namespace leveret::queue {

std::optional<GroupKey> group_key(const config::rule::Value& value) {
  using Kind = config::rule::Value::Kind;
  const std::hash<std::string_view> hash;
  if (value.kind == Kind::kText) return hash(value.text);
  if (value.kind == Kind::kBoolean) return hash(value.integer != 0 ? "true" : "false");
  if (!value.is_number()) return std::nullopt;
  // Below this limit a double is exact, and 42.0 must be written like 42.
  constexpr double kExactMax = 9e15;
  const bool is_whole = std::abs(value.real) < kExactMax && value.real == std::trunc(value.real);
  const std::int64_t whole = is_whole ? static_cast<std::int64_t>(value.real) : value.integer;
  std::array<char, 32> text{};
  char* const begin = text.data();
  const char* end = is_whole || value.kind == Kind::kInteger
                        ? std::to_chars(begin, begin + text.size(), whole).ptr
                        : std::to_chars(begin, begin + text.size(), value.real).ptr;
  return hash({begin, end});
}

bool MessageGroups::add(GroupKey key, MessagePlace place) {
  const auto [group, is_new] = groups_.try_emplace(key);
  if (!is_new) {
    // A message that was unacked when the groups were formed is added again after its return.
    if (is_head(place.seq)) return true;
    group->second.push_back(place);
    ++followers_;
    return false;
  }
  heads_.emplace(std::uint64_t{place.seq}, Head{key, place});
  adjust_capacity(groups_);
  adjust_capacity(heads_);
  return true;
}

std::optional<MessagePlace> MessageGroups::remove(std::uint64_t seq, const Exists& exists) {
  const auto head = heads_.find(seq);
  if (head == heads_.end()) return std::nullopt;
  const GroupKey key = head->second.key;
  heads_.erase(head);
  const auto group = groups_.find(key);
  while (!group->second.empty()) {
    const MessagePlace next = group->second.pop_front();
    --followers_;
    if (next.seq == seq || !exists(next)) continue;
    heads_.emplace(std::uint64_t{next.seq}, Head{key, next});
    return next;
  }
  groups_.erase(group);
  adjust_capacity(groups_);
  adjust_capacity(heads_);
  return std::nullopt;
}

std::vector<MessagePlace> MessageGroups::sweep(const Exists& exists) {
  followers_ = 0;
  for (auto& [key, followers] : groups_) {
    Ring<MessagePlace> left;
    for (std::size_t i = 0; i < followers.size(); ++i) {
      if (exists(followers[i])) left.push_back(followers[i]);
    }
    followers_ += left.size();
    followers = std::move(left);
  }
  std::vector<std::uint64_t> gone;
  for (const auto& [seq, head] : heads_) {
    if (!exists(head.place)) gone.push_back(seq);
  }
  std::vector<MessagePlace> new_heads;
  for (const std::uint64_t seq : gone) {
    if (const auto next = remove(seq, exists)) new_heads.push_back(*next);
  }
  return new_heads;
}

}  // namespace leveret::queue
