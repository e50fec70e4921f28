#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "config/model/router_binding.h"
#include "exchange/content/message_fields.h"
#include "exchange/destination_set.h"
#include "exchange/persistent/epoch_set.h"
#include "exchange/persistent/string_map.h"

namespace leveret::exchange {

// A binding of an x-router.
struct Recipient {
  config::RouterBinding terms;
  Destination destination;
  std::int64_t ordinal = 0;
  std::uint64_t id = 0;  // see BoundKey
  // To name the binding in a report.
  SharedString arguments = {};
  SharedString destination_name = {};
};

// Finds the bindings that may match a message without looking at the others. A tree: each step
// down is an equality, found by hash, and a rule stands where its equalities lead, in an ordered
// structure if it has a range, too (index_paths.h). A value: copies are free and independent.
class RuleIndex {
 public:
  // What is found for one message, and working memory for one thread.
  struct Candidates {
    struct HashOfAddress {
      std::uint64_t operator()(const void* at) const {
        return fold_multiply(reinterpret_cast<std::uintptr_t>(at), 0x9E3779B97F4A7C15u);
      }
    };

    void clear() {
      matching.clear();
      undecided.clear();
      seen.clear();
      stopped_at = nullptr;
    }

    std::vector<const Recipient*> matching;
    std::vector<const Recipient*> undecided;  // each once; their rules are to be evaluated
    EpochSet<const void*, HashOfAddress> seen;
    // If the search has exceeded the message's budget: one whose rule it was working on.
    const Recipient* stopped_at = nullptr;
  };

  // `key` counts for a recipient without a rule.
  void add(const std::shared_ptr<const Recipient>& recipient, const SharedString& key);
  // REQUIRES: one with the same rule, key and id was added.
  void remove(const Recipient& recipient, const SharedString& key);

  // Adds those without a rule that have this key.
  void find_by_key(std::string_view key, Candidates* found) const;
  // Adds all whose rule holds, and as undecided some whose rule does not. Charges the message's
  // budget, and stops when that is exceeded.
  void find_by_rule(MessageFields& message, Candidates* found) const;

 private:
  class Node;
  friend void intrusive_ptr_add_ref(const Node* node);
  friend void intrusive_ptr_release(const Node* node);

  // `added`: null to remove it.
  void change(const Recipient& recipient, const SharedString& key,
              const std::shared_ptr<const Recipient>& added);

  Ref<Node> root_;
  StringMap<Ref<Node>> by_key_;
};

}  // namespace leveret::exchange
