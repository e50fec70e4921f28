#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/base/persistent/hash.h"

namespace leveret::protocol::mqtt {

// Finds the filters that match a topic, as levels_match() does. The cost of each operation depends
// on the number of levels, and not on the number of other filters. It does not own the items.
template <typename Item>
class FilterTree {
 public:
  explicit FilterTree(char separator) : separator_(separator) {}
  FilterTree(const FilterTree&) = delete;
  FilterTree& operator=(const FilterTree&) = delete;

  bool empty() const { return nodes_.empty(); }

  // REQUIRES: the filter is valid and not shared.
  void add(std::string_view filter, Item* item) {
    Node* node = &root_;
    for (std::size_t at = 0; at <= filter.size();) {
      const std::string_view level = take_level(filter, &at);
      Node* child = &nodes_[{node, std::string(level)}];
      set_wildcard(*node, level, child);
      ++child->filters;
      node = child;
    }
    node->items.push_back(item);
  }

  // REQUIRES: the item was added with this filter.
  void remove(std::string_view filter, Item* item) { remove_below(root_, filter, 0, item); }

  // Calls visit(Item&), which must not change the tree. REQUIRES: the topic has no wildcard.
  template <typename Visit>
  void match(std::string_view topic, const Visit& visit) const {
    match_below(root_, topic, 0, visit);
  }

 private:
  struct Node {
    std::vector<Item*> items;  // whose filters end here
    std::size_t filters = 0;   // that end here or below
    const Node* plus = nullptr;
    const Node* hash = nullptr;
  };
  // A node's parent and level.
  using Edge = std::pair<const Node*, std::string>;
  using EdgeView = std::pair<const Node*, std::string_view>;
  struct EdgeHash {
    using is_transparent = void;
    std::size_t operator()(EdgeView edge) const {
      return hash_bytes(edge.second, reinterpret_cast<std::uintptr_t>(edge.first));
    }
  };
  struct EdgeEqual {
    using is_transparent = void;
    bool operator()(EdgeView left, EdgeView right) const { return left == right; }
  };

  // After the last level, *at exceeds the size of the text.
  std::string_view take_level(std::string_view text, std::size_t* at) const {
    const std::size_t end = std::min(text.find(separator_, *at), text.size());
    const std::size_t begin = std::exchange(*at, end + 1);
    return text.substr(begin, end - begin);
  }

  static void set_wildcard(Node& parent, std::string_view level, const Node* child) {
    if (level == "+") parent.plus = child;
    if (level == "#") parent.hash = child;
  }

  void remove_below(Node& node, std::string_view filter, std::size_t at, Item* item) {
    if (at > filter.size()) {
      std::erase(node.items, item);
      return;
    }
    const std::string_view level = take_level(filter, &at);
    const auto child = nodes_.find(EdgeView(&node, level));
    remove_below(child->second, filter, at, item);
    if (--child->second.filters > 0) return;
    set_wildcard(node, level, nullptr);
    nodes_.erase(child);
  }

  template <typename Visit>
  void match_below(const Node& node, std::string_view topic, std::size_t at,
                   const Visit& visit) const {
    if (node.hash != nullptr) {
      for (Item* item : node.hash->items) visit(*item);
    }
    if (at > topic.size()) {
      for (Item* item : node.items) visit(*item);
      return;
    }
    const auto child = nodes_.find(EdgeView(&node, take_level(topic, &at)));
    if (child != nodes_.end()) match_below(child->second, topic, at, visit);
    if (node.plus != nullptr) match_below(*node.plus, topic, at, visit);
  }

  const char separator_;
  Node root_;
  std::unordered_map<Edge, Node, EdgeHash, EdgeEqual> nodes_;
};

}  // namespace leveret::protocol::mqtt
