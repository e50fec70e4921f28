#pragma once

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

#include "protocol/base/assert.h"
#include "protocol/base/persistent/hash.h"
#include "protocol/base/persistent/ref_counted.h"

namespace leveret {

// Items with closed intervals, found by a point that these contain: a treap by lower bounds, whose
// nodes know the highest upper bound below them. A value, with the rules for threads of
// PersistentMap: copies are free and independent, a change costs O(log n).
template <typename Bound, typename Item>
class IntervalTree {
 public:
  // Tells items with the same lower bound apart.
  using Id = std::pair<std::uint64_t, std::uint64_t>;

  bool empty() const { return !root_; }
  // One of the items. REQUIRES: it is not empty.
  const Item& any() const { return root_->item; }

  // REQUIRES: no item has that id.
  void insert(const Bound& low, const Bound& high, Id id, Item item) {
    insert(&root_, Ref<Node>(new Node(low, high, id, std::move(item))));
  }
  // REQUIRES: it was inserted with that bound.
  void erase(const Bound& low, Id id) { erase(&root_, low, id); }

  template <typename Point, typename Visit>
  void for_each_at(const Point& point, const Visit& visit) const {
    stab(root_.get(), point, visit);
  }

 private:
  struct Node : RefCounted {
    Node(Bound from, const Bound& to, Id own_id, Item own_item)
        : low(std::move(from)),
          high(to),
          highest(to),
          id(std::move(own_id)),
          item(std::move(own_item)) {}

    std::uint64_t priority() const {
      return fold_multiply(
          fold_multiply(id.first ^ kHashSecret.first, id.second ^ kHashSecret.second),
          kHashSecret.first);
    }
    Ref<Node>& child_towards(const Bound& other_low, const Id& other_id) {
      return std::tie(other_low, other_id) < std::tie(low, id) ? left : right;
    }
    void update() {
      if (left) left_highest = left->highest;
      highest = std::max(high, std::max(left ? left_highest : high, right ? right->highest : high));
    }
    friend void intrusive_ptr_add_ref(const Node* node) { node->acquire(); }
    friend void intrusive_ptr_release(const Node* node) {
      if (node->release()) delete node;
    }

    Bound low;
    Bound high;
    Bound highest;
    Bound left_highest{};  // saves a search the cache miss of looking at the child
    Ref<Node> left;
    Ref<Node> right;
    Id id;
    Item item;
  };

  static void insert(Ref<Node>* slot, const Ref<Node>& fresh) {
    if (!*slot || (*slot)->priority() < fresh->priority()) {
      split(std::exchange(*slot, fresh), *fresh, &fresh->left, &fresh->right);
    } else {
      insert(&unshared(slot).child_towards(fresh->low, fresh->id), fresh);
    }
    (*slot)->update();
  }

  // REQUIRES: *before and *behind are null.
  static void split(Ref<Node> tree, const Node& at, Ref<Node>* before, Ref<Node>* behind) {
    if (!tree) return;
    Node& node = unshared(&tree);
    Ref<Node>& child = node.child_towards(at.low, at.id);
    const bool is_behind = &child == &node.left;
    split(std::exchange(child, nullptr), at, is_behind ? before : &child,
          is_behind ? &child : behind);
    node.update();
    *(is_behind ? behind : before) = std::move(tree);
  }

  static Ref<Node> join(Ref<Node> before, Ref<Node> behind) {
    if (!before || !behind) return before ? before : behind;
    if (before->priority() > behind->priority()) {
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

  static void erase(Ref<Node>* slot, const Bound& low, const Id& id) {
    LEVERET_ASSERT(*slot);
    Node& node = unshared(slot);
    if (node.id == id) {
      *slot = join(std::move(node.left), std::move(node.right));
      return;
    }
    erase(&node.child_towards(low, id), low, id);
    node.update();
  }

  template <typename Point, typename Visit>
  static void stab(const Node* node, const Point& point, const Visit& visit) {
    while (node != nullptr && point <= node->highest) {
      // Which way it goes cannot be predicted.
      __builtin_prefetch(node->left.get());
      __builtin_prefetch(node->right.get());
      if (point < node->low) {
        node = node->left.get();
        continue;
      }
      if (node->left && point <= node->left_highest) stab(node->left.get(), point, visit);
      if (point <= node->high) visit(node->item);
      node = node->right.get();
    }
  }

  Ref<Node> root_;
};

}  // namespace leveret
