#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "config/model/router_binding.h"
#include "exchange/content/match_counter.h"
#include "exchange/content/message_fields.h"
#include "exchange/destination_set.h"
#include "protocol/base/persistent/epoch_set.h"
#include "protocol/base/persistent/string_map.h"

namespace leveret::exchange {

// A binding of an x-router.
struct Recipient {
  config::RouterBinding terms;
  Destination destination;
  std::int64_t ordinal = 0;
  std::uint64_t id = 0;  // see BoundKey
  // These two fields identify the binding in reports.
  SharedString arguments = {};
  SharedString destination_name = {};
  std::shared_ptr<const MatchCounter> matches = {};  // Null if nothing is counted.
};

// Finds the bindings that may match a message, without examining the others. The index is a tree in
// which each edge is an equality that is looked up by hash. A rule is stored at the node to which
// its equalities lead, in an ordered structure if it also has a range (see index_paths.h). Copies
// of the index are cheap and independent of each other.
class RuleIndex {
 public:
  // The result of a search for one message. A thread reuses it as working memory.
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
      taken.clear();
      stopped_at = nullptr;
    }

    std::vector<const Recipient*> matching;
    // Distinct recipients whose rules must still be evaluated.
    std::vector<const Recipient*> undecided;
    EpochSet<const void*, HashOfAddress> seen;
    // For the matcher: the recipients that get the message. A recipient may be in it many times.
    std::vector<const Recipient*> taken;
    // If the search has exceeded the message's budget, this is a recipient whose rule it was
    // working on.
    const Recipient* stopped_at = nullptr;
  };

  // `key` is used only for a recipient without a rule.
  void add(const std::shared_ptr<const Recipient>& recipient, const SharedString& key);
  // REQUIRES: a recipient with the same rule, key and id was added.
  void remove(const Recipient& recipient, const SharedString& key);

  // Adds to *found the recipients that have this key and no rule.
  void find_by_key(std::string_view key, Candidates* found) const;
  // Adds to *found every recipient whose rule is true, either as matching or as undecided. The rule
  // of an undecided recipient may also be false. The search charges the message's budget, and stops
  // when that is exceeded.
  void find_by_rule(MessageFields& message, Candidates* found) const;

 private:
  class Node;
  friend void intrusive_ptr_add_ref(const Node* node);
  friend void intrusive_ptr_release(const Node* node);

  // Adds the recipient, or removes it if `added` is null.
  void change(const Recipient& recipient, const SharedString& key,
              const std::shared_ptr<const Recipient>& added);

  Ref<Node> root_;
  StringMap<Ref<Node>> by_key_;
};

}  // namespace leveret::exchange
