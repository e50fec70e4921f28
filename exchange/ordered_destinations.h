#pragma once

#include <cstdint>
#include <string_view>

#include "exchange/destination_set.h"
#include "protocol/base/persistent/ref_counted.h"
#include "protocol/base/persistent/shared_string.h"

namespace leveret::exchange {

// Destinations by name, exchanges before queues, each with the number of bindings that lead to it.
// What at() gives depends on the bindings alone, not on the order in which they were made, so it
// is the same after a restart.
//
// A value: copies are free and independent; a change and at() cost O(log n). A treap: a search tree
// over names that is a heap over their hashes.
class OrderedDestinations {
 public:
  bool empty() const { return !root_; }
  // Number of bindings.
  std::uint64_t size() const { return root_ ? root_->total : 0; }
  // Counts one more binding to it; a name that is there gets this destination.
  void add(const SharedString& name, const Destination& destination);
  // Counts one binding less. REQUIRES: the name is there.
  void remove(const SharedString& name, const Destination& destination);
  // The destination of the index-th binding in the order of names. REQUIRES: index < size().
  const Destination& at(std::uint64_t index) const;

 private:
  struct Node : RefCounted {
    Node(const SharedString& node_name, const Destination& node_destination);

    friend void intrusive_ptr_add_ref(const Node* node) { node->acquire(); }
    friend void intrusive_ptr_release(const Node* node) {
      if (node->release()) delete node;
    }

    // After a change of the children or of the bindings.
    void count();

    Ref<Node> left;
    Ref<Node> right;
    SharedString name;
    Destination destination;
    std::uint32_t bindings = 1;
    // Bindings in this subtree.
    std::uint64_t total = 1;
    // Of a secret hash: nobody can choose names that make the tree deep.
    std::uint64_t priority;
  };

  // Below 0: the wanted one stands left of the node; 0: it is the node.
  static int compare(std::string_view name, const Destination& destination, const Node& node);
  static void insert(Ref<Node>* slot, const SharedString& name, const Destination& destination);
  static void erase(Ref<Node>* slot, std::string_view name, const Destination& destination);
  static Ref<Node> merge(Ref<Node> left, Ref<Node> right);

  Ref<Node> root_;
};

}  // namespace leveret::exchange
