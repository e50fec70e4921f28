#include "exchange/ordered_destinations.h"

#include <utility>

#include "protocol/base/assert.h"
#include "protocol/base/persistent/hash.h"

namespace leveret::exchange {

OrderedDestinations::Node::Node(const SharedString& node_name, const Destination& node_destination)
    : name(node_name),
      destination(node_destination),
      priority(hash_bytes(node_name.view(), node_destination.is_exchange() ? 1 : 0)) {}

void OrderedDestinations::Node::count() {
  total = bindings + (left ? left->total : 0) + (right ? right->total : 0);
}

int OrderedDestinations::compare(std::string_view name, const Destination& destination,
                                 const Node& node) {
  if (destination.is_exchange() != node.destination.is_exchange()) {
    return destination.is_exchange() ? -1 : 1;
  }
  return name.compare(node.name.view());
}

void OrderedDestinations::add(const SharedString& name, const Destination& destination) {
  insert(&root_, name, destination);
}

void OrderedDestinations::remove(const SharedString& name, const Destination& destination) {
  erase(&root_, name.view(), destination);
}

void OrderedDestinations::insert(Ref<Node>* slot, const SharedString& name,
                                 const Destination& destination) {
  if (!*slot) {
    *slot = new Node(name, destination);
    return;
  }
  Node& node = unshared(slot);
  const int side = compare(name.view(), destination, node);
  if (side == 0) {
    node.destination = destination;
    ++node.bindings;
    ++node.total;
    return;
  }
  Ref<Node>& child = side < 0 ? node.left : node.right;
  insert(&child, name, destination);
  if (child->priority <= node.priority) return node.count();
  // The child rises above the node.
  Ref<Node> risen = std::move(child);
  child = std::move(side < 0 ? risen->right : risen->left);
  node.count();
  (side < 0 ? risen->right : risen->left) = std::move(*slot);
  risen->count();
  *slot = std::move(risen);
}

void OrderedDestinations::erase(Ref<Node>* slot, std::string_view name,
                                const Destination& destination) {
  LEVERET_ASSERT(*slot);
  Node& node = unshared(slot);
  const int side = compare(name, destination, node);
  if (side != 0) {
    erase(side < 0 ? &node.left : &node.right, name, destination);
    return node.count();
  }
  if (--node.bindings > 0) return node.count();
  *slot = merge(std::move(node.left), std::move(node.right));
}

Ref<OrderedDestinations::Node> OrderedDestinations::merge(Ref<Node> left, Ref<Node> right) {
  if (!left) return right;
  if (!right) return left;
  if (left->priority > right->priority) {
    Node& top = unshared(&left);
    top.right = merge(std::move(top.right), std::move(right));
    top.count();
    return left;
  }
  Node& top = unshared(&right);
  top.left = merge(std::move(left), std::move(top.left));
  top.count();
  return right;
}

const Destination& OrderedDestinations::at(std::uint64_t index) const {
  const Node* node = root_.get();
  while (true) {
    const std::uint64_t before = node->left ? node->left->total : 0;
    if (index < before) {
      node = node->left.get();
      continue;
    }
    index -= before;
    if (index < node->bindings) return node->destination;
    index -= node->bindings;
    node = node->right.get();
  }
}

}  // namespace leveret::exchange
