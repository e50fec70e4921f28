#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "config/rule/index/ranks.h"
#include "protocol/base/persistent/hash.h"
#include "protocol/base/persistent/ref_counted.h"

namespace leveret::config::rule {

// Maps intervals to items, and finds the intervals that contain a point. An interval of numbers is
// closed, and an interval of texts excludes its upper bound.
//
// This is a treap whose nodes know the highest bound and the best ranks below them. As with
// PersistentMap, copies are free and independent, and a change costs O(log n).
template <typename Bound, typename Item>
class IntervalTree {
  static constexpr bool kOfText = std::is_same_v<Bound, std::string>;

 public:
  using Point = std::conditional_t<kOfText, std::string_view, Bound>;

  bool empty() const { return !root_; }
  // One of the items. REQUIRES: the tree is not empty.
  const Item& any() const { return root_->item; }
  // Calls visit(item) until it returns true. Returns whether it has.
  template <typename Visit>
  bool any_of(const Visit& visit) const {
    return any_of(root_.get(), visit);
  }
  Ranks ranks() const { return root_ ? root_->all : Ranks(); }

  bool contains(Point low, Point high) const {
    const Node* node = root_.get();
    while (node != nullptr && !node->is(low, high))
      node = (node->is_after(low, high) ? node->left : node->right).get();
    return node != nullptr;
  }

  // The number of intervals that overlap this one. A small number is exact. A large one is
  // estimated from the top of the tree, which is a random sample of all `size` intervals.
  std::size_t overlaps(Point low, Point high, std::size_t size) const {
    constexpr std::size_t kExactMax = 32;
    constexpr int kSampleDepth = 5;
    const std::size_t counted = count_overlaps(root_.get(), low, high, kExactMax);
    if (counted < kExactMax) return counted;
    std::size_t sampled = 0;
    std::size_t found = 0;
    visit_top(root_.get(), kSampleDepth, [&](const Node& node) {
      ++sampled;
      if (node.overlaps(low, high)) ++found;
    });
    return std::max(counted, size * found / std::max<std::size_t>(sampled, 1));
  }

  // Calls edit(&item), with a new item if the interval is missing. `edit` returns the ranks of the
  // item, or nothing to remove it.
  template <typename Edit>
  void change(Point low, Point high, const Edit& edit) {
    change(&root_, low, high, edit);
  }

  // Calls visit(item) for the intervals that contain `point`. If `previous` is not null, it is a
  // lower point, and the intervals that also contain it are left out. The search skips items unless
  // guide.wants(ranks), and turns first to the side that guide.prefers(ranks, other_ranks).
  template <typename Guide, typename Visit>
  void search(Point point, const Point* previous, const Guide& guide, const Visit& visit) const {
    if (root_) search(root_.get(), point, previous, guide, visit);
  }

 private:
  struct Node : RefCounted {
    Node(Point from, Point to)
        : weight(static_cast<std::uint32_t>(hash(from, hash(to, 0)))), low(from), high(to) {}

    bool is(Point from, Point to) const { return low == from && high == to; }
    bool overlaps(Point from, Point to) const { return reaches(high, from) && reaches(to, low); }
    bool is_after(Point from, Point to) const { return from == low ? to < high : from < low; }
    void update() {
      const Bound* top = &high;
      all = own;
      for (const Node* child : {left.get(), right.get()}) {
        if (child == nullptr) continue;
        if (*top < child->highest) top = &child->highest;
        all.include(child->all);
      }
      highest = *top;
    }
    friend void intrusive_ptr_add_ref(const Node* node) { node->acquire(); }
    friend void intrusive_ptr_release(const Node* node) {
      if (node->release()) delete node;
    }

    std::uint32_t weight;  // No child has a greater one.
    Ref<Node> left;
    Ref<Node> right;
    Bound highest{};
    Bound low;
    Bound high;
    Item item{};
    Ranks all;
    Ranks own;
  };

  static std::uint64_t hash(Point point, std::uint64_t salt) {
    if constexpr (kOfText) {
      return hash_bytes(point, salt);
    } else {
      return hash_bytes({reinterpret_cast<const char*>(&point), sizeof point}, salt);
    }
  }

  static bool reaches(Point high, Point point) { return kOfText ? point < high : point <= high; }

  template <typename Edit>
  static void change(Ref<Node>* slot, Point low, Point high, const Edit& edit) {
    if (!*slot) *slot = new Node(low, high);
    Node& node = unshared(slot);
    if (node.is(low, high)) {
      if (const std::optional<Ranks> ranks = edit(&node.item)) {
        node.own = *ranks;
        node.update();
      } else {
        *slot = join(std::move(node.left), std::move(node.right));
      }
      return;
    }
    const bool goes_left = node.is_after(low, high);
    Ref<Node>& child = goes_left ? node.left : node.right;
    change(&child, low, high, edit);
    if (!child || child->weight <= node.weight) return node.update();
    // Only a new node can be too heavy, so no other copy of the tree shares it.
    Ref<Node>& inner = goes_left ? child->right : child->left;
    child.swap(inner);
    inner.swap(*slot);
    node.update();
    (*slot)->update();
  }

  static std::size_t count_overlaps(const Node* node, Point low, Point high, std::size_t most) {
    if (node == nullptr || most == 0 || !reaches(node->highest, low)) return 0;
    std::size_t count = node->overlaps(low, high) ? 1 : 0;
    count += count_overlaps(node->left.get(), low, high, most - count);
    if (reaches(high, node->low))
      count += count_overlaps(node->right.get(), low, high, most - count);
    return count;
  }

  template <typename Visit>
  static void visit_top(const Node* node, int depth, const Visit& visit) {
    if (node == nullptr || depth == 0) return;
    visit(*node);
    visit_top(node->left.get(), depth - 1, visit);
    visit_top(node->right.get(), depth - 1, visit);
  }

  template <typename Visit>
  static bool any_of(const Node* node, const Visit& visit) {
    return node != nullptr && (visit(node->item) || any_of(node->left.get(), visit) ||
                               any_of(node->right.get(), visit));
  }

  static Ref<Node> join(Ref<Node> before, Ref<Node> behind) {
    if (!before || !behind) return before ? before : behind;
    if (before->weight > behind->weight) {
      Node& top = unshared(&before);
      top.right = join(std::move(top.right), std::move(behind));
      top.update();
      return before;
    }
    Node& top = unshared(&behind);
    top.left = join(std::move(before), std::move(top.left));
    top.update();
    return behind;
  }

  template <typename Guide, typename Visit>
  static void search(const Node* node, Point point, const Point* previous, const Guide& guide,
                     const Visit& visit) {
    while (node != nullptr && reaches(node->highest, point)) {
      const Node* first = node->left.get();
      const Node* second = node->right.get();
      // Which way it goes cannot be predicted.
      __builtin_prefetch(first);
      __builtin_prefetch(second);
      if (point < node->low) {
        node = first;
        continue;
      }
      bool is_due = reaches(node->high, point);
      if (first != nullptr && !reaches(first->highest, point)) first = nullptr;
      if ((!is_due && first == nullptr) || (previous != nullptr && node->low <= *previous)) {
        node = second;
        continue;
      }
      if (!guide.wants(node->all)) return;
      if (first != nullptr && second != nullptr && guide.prefers(second->all, first->all))
        std::swap(first, second);
      for (const Node* child : {first, second}) {
        if (child == nullptr) continue;
        if (is_due && guide.prefers(node->own, child->all)) {
          is_due = false;
          if (guide.wants(node->own)) visit(node->item);
        }
        if (guide.wants(child->all)) search(child, point, previous, guide, visit);
      }
      if (is_due && guide.wants(node->own)) visit(node->item);
      return;
    }
  }

  Ref<Node> root_;
};

}  // namespace leveret::config::rule
