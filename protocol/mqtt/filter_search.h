#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>

#include "protocol/mqtt/topics.h"

namespace leveret::protocol::mqtt {

// Calls visit(Item&) for each item whose filter `levels` matches the topic; see levels_match(). The
// sorted list serves as a tree, because filters that begin with the same levels are adjacent.
//
// The last two arguments are for the recursion: the first `in_filter` bytes of all items match the
// first `in_topic` bytes of the topic.
// REQUIRES: the items are sorted by `levels`, and the topic is valid.
template <typename Item, typename Visit>
void visit_matching(std::span<Item> items, std::string_view topic, char separator,
                    const Visit& visit, std::size_t in_filter = 0, std::size_t in_topic = 0) {
  constexpr std::size_t kFew = 4;
  if (items.size() <= kFew) {
    for (Item& item : items) {
      if (levels_match(item.levels, topic, separator)) visit(item);
    }
    return;
  }
  const auto having = [](std::span<Item> among, std::size_t at, std::string_view text) {
    const auto part = [&](const Item& item) {
      return std::string_view(item.levels).substr(at, text.size());
    };
    if (among.empty() || text < part(among.front()) || text > part(among.back()))
      return among.first(0);
    if (part(among.front()) == part(among.back())) return among;
    return std::span<Item>(std::ranges::lower_bound(among, text, {}, part),
                           std::ranges::upper_bound(among, text, {}, part));
  };
  for (Item& item : having(items, in_filter, "#")) visit(item);
  if (in_topic > topic.size()) return;
  const std::size_t end = std::min(topic.find(separator, in_topic), topic.size());
  for (const std::string_view level :
       {std::string_view("+"), topic.substr(in_topic, end - in_topic)}) {
    const std::span<Item> found = having(items, in_filter, level);
    const std::size_t next = in_filter + level.size();
    for (Item& item : found) {
      if (end < topic.size() || item.levels.size() > next) break;
      visit(item);
    }
    visit_matching(having(found, next, {&separator, 1}), topic, separator, visit, next + 1,
                   end + 1);
  }
}

}  // namespace leveret::protocol::mqtt
