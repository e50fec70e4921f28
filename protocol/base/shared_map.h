#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace leveret {

// An ordered map whose copies share their nodes. A copy takes constant time. A change takes
// logarithmic time and is not seen by other copies, because it replaces the nodes on its path (the
// map is an AVL tree of immutable nodes).
//
// Different threads may use different copies at the same time. A change invalidates the iterators
// of that copy. A pointer to a value stays valid as long as some copy holds that value.
template <typename Key, typename Value>
class SharedMap {
 public:
  using Entry = std::pair<const Key, Value>;

 private:
  struct Node;
  using Tree = std::shared_ptr<const Node>;
  using EntryRef = std::shared_ptr<const Entry>;
  struct Node {
    Tree left;
    EntryRef entry;
    Tree right;
    int height = 1;
  };

 public:
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = Entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const Entry*;
    using reference = const Entry&;

    reference operator*() const { return *path_.back()->entry; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() {
      const Node* node = path_.back()->right.get();
      path_.pop_back();
      for (; node != nullptr; node = node->left.get()) path_.push_back(node);
      return *this;
    }
    Iterator operator++(int) {
      Iterator before = *this;
      ++*this;
      return before;
    }
    bool operator==(const Iterator& other) const { return node() == other.node(); }

   private:
    friend class SharedMap;
    const Node* node() const { return path_.empty() ? nullptr : path_.back(); }

    std::vector<const Node*> path_;  // the nodes still to be visited, the next one last
  };

  Iterator begin() const {
    Iterator at;
    for (const Node* node = root_.get(); node != nullptr; node = node->left.get())
      at.path_.push_back(node);
    return at;
  }
  Iterator end() const { return {}; }
  Iterator lower_bound(const Key& key) const {
    Iterator at;
    for (const Node* node = root_.get(); node != nullptr;) {
      const bool is_before = node->entry->first < key;
      if (!is_before) at.path_.push_back(node);
      node = is_before ? node->right.get() : node->left.get();
    }
    return at;
  }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // The number of nodes on the longest path.
  int height() const { return height_of(root_); }

  // Null: the key is not in the map.
  const Value* get(const Key& key) const {
    for (const Node* node = root_.get(); node != nullptr;) {
      const auto order = key <=> node->entry->first;
      if (order == 0) return &node->entry->second;
      node = order < 0 ? node->left.get() : node->right.get();
    }
    return nullptr;
  }
  bool contains(const Key& key) const { return get(key) != nullptr; }

  // True: the key is new.
  bool set(Key key, Value value) {
    const auto entry = std::make_shared<const Entry>(std::move(key), std::move(value));
    bool is_new = false;
    root_ = with(root_, entry, &is_new);
    if (is_new) ++size_;
    return is_new;
  }
  // False: the key was not in the map.
  bool remove(const Key& key) {
    if (!contains(key)) return false;
    root_ = without(root_, key);
    --size_;
    return true;
  }
  // Visits every entry. Returns the number of entries that were removed.
  template <typename Condition>
  std::size_t remove_if(Condition condition) {
    const SharedMap before = *this;
    for (const Entry& entry : before) {
      if (condition(entry)) remove(entry.first);
    }
    return before.size_ - size_;
  }

  // Calls visit(key, before, after), in the order of the keys, wherever the two maps differ. A
  // missing value is null. Shared subtrees are skipped, so comparing a map with a changed copy of
  // it takes time in proportion to the changes. `visit` may change either map.
  template <typename Visit>
  friend void each_difference(SharedMap before, SharedMap after, Visit visit) {
    compare(before, after, visit);
  }
  friend bool operator==(const SharedMap& a, const SharedMap& b) {
    bool same = true;
    compare(a, b, [&same](const Key&, const Value*, const Value*) { same = false; });
    return same;
  }

 private:
  // What a comparison has not seen yet of one map: whole subtrees and single entries, the first
  // one last.
  class Remainder {
   public:
    explicit Remainder(const Tree& root) { push(root); }

    bool empty() const { return parts_.empty(); }
    // 0: the first part is a single entry, or nothing is left.
    int height() const { return empty() || !parts_.back().second ? 0 : first()->height; }
    const Node* first() const { return parts_.back().first; }
    const Entry* entry() const { return empty() ? nullptr : first()->entry.get(); }
    void skip() { parts_.pop_back(); }
    void split() {
      const Node* node = first();
      skip();
      push(node->right);
      parts_.emplace_back(node, false);
      push(node->left);
    }

   private:
    void push(const Tree& tree) {
      if (tree) parts_.emplace_back(tree.get(), true);
    }

    std::vector<std::pair<const Node*, bool>> parts_;  // true: with the nodes below it
  };

  template <typename Visit>
  static void compare(const SharedMap& before, const SharedMap& after, const Visit& visit) {
    const Value* const none = nullptr;
    Remainder a(before.root_);
    Remainder b(after.root_);
    while (!a.empty() || !b.empty()) {
      if (a.height() > 0 && b.height() > 0 && a.first() == b.first()) {
        a.skip();
        b.skip();
        continue;
      }
      if (a.height() > 0 || b.height() > 0) {
        (a.height() >= b.height() ? a : b).split();
        continue;
      }
      const Entry* old = a.entry();
      const Entry* fresh = b.entry();
      if (old != nullptr && (fresh == nullptr || old->first < fresh->first)) {
        visit(old->first, &old->second, none);
        a.skip();
      } else if (old == nullptr || (fresh != nullptr && fresh->first < old->first)) {
        visit(fresh->first, none, &fresh->second);
        b.skip();
      } else {
        if (old != fresh && old->second != fresh->second)
          visit(old->first, &old->second, &fresh->second);
        a.skip();
        b.skip();
      }
    }
  }

  static int height_of(const Tree& tree) { return tree ? tree->height : 0; }
  static Tree join(const Tree& left, const EntryRef& entry, const Tree& right) {
    return std::make_shared<const Node>(
        Node{left, entry, right, 1 + std::max(height_of(left), height_of(right))});
  }
  // REQUIRES: the heights differ by 2 at most.
  static Tree balance(const Tree& left, const EntryRef& entry, const Tree& right) {
    if (height_of(left) > height_of(right) + 1) {
      const Tree& inner = left->right;
      if (height_of(left->left) >= height_of(inner))
        return join(left->left, left->entry, join(inner, entry, right));
      return join(join(left->left, left->entry, inner->left), inner->entry,
                  join(inner->right, entry, right));
    }
    if (height_of(right) > height_of(left) + 1) {
      const Tree& inner = right->left;
      if (height_of(right->right) >= height_of(inner))
        return join(join(left, entry, inner), right->entry, right->right);
      return join(join(left, entry, inner->left), inner->entry,
                  join(inner->right, right->entry, right->right));
    }
    return join(left, entry, right);
  }
  static Tree with(const Tree& tree, const EntryRef& entry, bool* is_new) {
    if (!tree) {
      *is_new = true;
      return join(nullptr, entry, nullptr);
    }
    const auto order = entry->first <=> tree->entry->first;
    if (order < 0) return balance(with(tree->left, entry, is_new), tree->entry, tree->right);
    if (order > 0) return balance(tree->left, tree->entry, with(tree->right, entry, is_new));
    return join(tree->left, entry, tree->right);
  }
  // REQUIRES: the tree has the key.
  static Tree without(const Tree& tree, const Key& key) {
    const auto order = key <=> tree->entry->first;
    if (order < 0) return balance(without(tree->left, key), tree->entry, tree->right);
    if (order > 0) return balance(tree->left, tree->entry, without(tree->right, key));
    if (!tree->right) return tree->left;
    const Node* next = tree->right.get();
    while (next->left) next = next->left.get();
    return balance(tree->left, next->entry, without(tree->right, next->entry->first));
  }

  Tree root_;
  std::size_t size_ = 0;
};

}  // namespace leveret
