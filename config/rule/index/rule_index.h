#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "config/rule/index/paths.h"
#include "config/rule/index/ranks.h"
#include "config/rule/index/term_usage.h"
#include "protocol/base/persistent/ref_counted.h"

namespace leveret::config::rule {

struct IndexNode;
void intrusive_ptr_add_ref(const IndexNode* node);
void intrusive_ptr_release(const IndexNode* node);

// The base of what an index stores, such as a binding or a group of consumers.
struct IndexEntry {
  std::uint64_t id = 0;  // Unique within its index.
  std::int64_t priority = 0;
  std::int64_t ordinal = 0;

  Ranks ranks() const { return Ranks::of(priority, ordinal); }
};

// Stores entries under the paths of their rules, so that an IndexSearch finds those that may match
// a message without examining the others. README.md in this folder explains the design.
//
// Copies are free and independent, and different threads may use different copies.
class RuleIndex {
 public:
  bool empty() const { return !root_; }
  const Ref<IndexNode>& root() const { return root_; }
  // Returns true if the index decides the rule, so that every visit of the entry is certain.
  bool add_rule(const std::shared_ptr<const IndexEntry>& entry, const Expression& rule);
  // REQUIRES: the entry was added with this rule.
  void remove_rule(std::uint64_t id, const Expression& rule);

  void add(const std::shared_ptr<const IndexEntry>& entry, const std::vector<IndexPath>& paths);
  // REQUIRES: the entry was added with these paths.
  void remove(std::uint64_t id, const std::vector<IndexPath>& paths);

 private:
  Ref<IndexNode> root_;
  TermUsage usage_;
};

}  // namespace leveret::config::rule
