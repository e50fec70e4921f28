#include "queue/selection/message_groups.h"

#include <array>
#include <charconv>
#include <string_view>
#include <utility>

#include "protocol/utf8.h"

namespace leveret::queue {
namespace {

using KeyDigits = std::array<char, 32>;

// The result may point into `text`.
std::optional<std::string_view> group_text(const config::rule::Value& value, KeyDigits& text) {
  using Kind = config::rule::Value::Kind;
  if (value.kind == Kind::kText) return value.text;
  if (value.kind == Kind::kBoolean) return value.integer != 0 ? "true" : "false";
  if (!value.is_number()) return std::nullopt;
  // Below this limit a double is exact, and 42.0 must be written like 42.
  constexpr double kExactMax = 9e15;
  const bool is_whole = std::abs(value.real) < kExactMax && value.real == std::trunc(value.real);
  const std::int64_t whole = is_whole ? static_cast<std::int64_t>(value.real) : value.integer;
  char* const begin = text.data();
  const char* end = is_whole || value.kind == Kind::kInteger
                        ? std::to_chars(begin, begin + text.size(), whole).ptr
                        : std::to_chars(begin, begin + text.size(), value.real).ptr;
  return std::string_view(begin, end);
}

}  // namespace

std::optional<GroupKey> group_key(const config::rule::Value& value) {
  KeyDigits digits;
  const auto text = group_text(value, digits);
  if (!text) return std::nullopt;
  return std::hash<std::string_view>()(*text);
}

std::optional<std::string> group_name(const config::rule::Value& value) {
  constexpr std::size_t kNameBytesMax = 200;
  KeyDigits digits;
  const auto text = group_text(value, digits);
  if (!text) return std::nullopt;
  return std::string(text->substr(0, protocol::utf8_cut(*text, kNameBytesMax)));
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

std::optional<MessageGroups::Backlog> MessageGroups::longest_backlog() const {
  std::optional<Backlog> longest;
  for (const auto& [seq, head] : heads_) {
    const std::uint64_t followers = groups_.at(head.key).size();
    if (!longest || followers > longest->followers ||
        (followers == longest->followers && seq < longest->head.seq))
      longest = Backlog{head.place, followers};
  }
  return longest;
}

}  // namespace leveret::queue
