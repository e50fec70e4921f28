#pragma once

#include <bit>
#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/index/interval_tree.h"
#include "config/rule/index/rule_index.h"
#include "config/rule/index/word_filter.h"
#include "protocol/base/persistent/string_map.h"

// The parts of a RuleIndex, for the sources of this folder only. No part in an index is empty.
namespace leveret::config::rule {

// The traits of a map from constants to nodes.
struct NodesByConstant {
  // The form that all equal values share.
  struct Lookup {
    rule::Value::Kind kind;
    std::int64_t bits;
    std::string_view text;

    bool operator==(const Lookup&) const = default;
  };
  struct Key {
    rule::Value::Kind kind;
    std::int64_t bits;
    SharedString text;
  };
  using Value = Ref<IndexNode>;

  static Lookup normalize(const rule::Value& value) {
    using Kind = rule::Value::Kind;
    if (value.kind != Kind::kReal) return {value.kind, value.integer, value.text};
    // Wide integers may collide here, so their paths do not decide a rule.
    if (value.integer != 0) return {Kind::kNull, static_cast<std::int64_t>(value.wide()), {}};
    if (value.real >= -0x1p63 && value.real < 0x1p63 && value.real == std::trunc(value.real))
      return {Kind::kInteger, static_cast<std::int64_t>(value.real), {}};
    return {Kind::kReal, std::bit_cast<std::int64_t>(value.real), {}};
  }
  static Lookup lookup(const Key& key) { return {key.kind, key.bits, key.text.view()}; }
  static bool equal(const Key& key, const Lookup& other) { return lookup(key) == other; }
  static std::uint64_t hash(const Lookup& key, unsigned round) {
    const std::uint64_t salt = std::uint64_t{round} << 8 | static_cast<std::uint64_t>(key.kind);
    if (key.text.empty())
      return hash_bytes({reinterpret_cast<const char*>(&key.bits), sizeof key.bits}, salt);
    return hash_bytes(key.text, ~salt ^ static_cast<std::uint64_t>(key.bits) << 32);
  }
};

struct ConstantsByConstant : NodesByConstant {
  using Value = Key;
};

// The edges of a node that test one subject.
struct IndexBranch : RefCounted {
  using TextRanges = IntervalTree<std::string, Ref<IndexNode>>;

  friend void intrusive_ptr_add_ref(const IndexBranch* branch) { branch->acquire(); }
  friend void intrusive_ptr_release(const IndexBranch* branch) {
    if (branch->release()) delete branch;
  }

  // Calls visit(node) for the end of each edge, until it returns true. Returns whether it has.
  template <typename Visit>
  bool any_edge(const Visit& visit) const {
    return (presence && visit(presence)) || numbers.any_of(visit) || texts.any_of(visit) ||
           reversed_texts.any_of(visit) || words.any_of(visit) || equal.any_of(visit);
  }

  std::uint32_t edge_count = 0;
  std::uint32_t word_count = 0;
  std::size_t text_bytes_max = 0;  // No constant or bound is longer.
  Subject subject;
  // The conditions on the way to this branch that are in the subject's group. Only the elements
  // that meet them are looked up.
  std::vector<IndexCondition> element_filter;
  PersistentMap<NodesByConstant> equal;
  // If the edges are lists: for each of their values, the key of its edge in `equal`.
  PersistentMap<ConstantsByConstant> list_values;
  // For Test::kNull if the subject says so, and otherwise for Test::kNotNull.
  Ref<IndexNode> presence;
  IntervalTree<double, Ref<IndexNode>> numbers;
  TextRanges texts;
  TextRanges reversed_texts;
  StringMap<Ref<IndexNode>> words;
  Ref<WordFilter> word_filter;  // Null while it is faster to search for each word.
};

// Branches, arranged by the member names that lead to their fields. The root has a member for the
// headers and one for the JSON body.
struct FieldTree : RefCounted {
  friend void intrusive_ptr_add_ref(const FieldTree* tree) { tree->acquire(); }
  friend void intrusive_ptr_release(const FieldTree* tree) {
    if (tree->release()) delete tree;
  }

  template <typename Visit>
  void for_each_branch(const Visit& visit) const {
    branches.for_each([&](const SharedString&, const Ref<IndexBranch>& one) { visit(*one); });
    members.for_each(
        [&](const SharedString&, const Ref<FieldTree>& one) { one->for_each_branch(visit); });
  }

  // The same, until visit() returns true. Returns whether it has.
  template <typename Visit>
  bool any_branch(const Visit& visit) const {
    return branches.any_of([&](const Ref<IndexBranch>& one) { return visit(*one); }) ||
           members.any_of([&](const Ref<FieldTree>& one) { return one->any_branch(visit); });
  }

  std::uint32_t member_count = 0;
  std::int64_t branch_count = 0;         // Here and in all members.
  std::shared_ptr<const Field> example;  // A field whose path leads to a member of this object.
  StringMap<Ref<FieldTree>> members;
  StringMap<Ref<IndexBranch>> branches;  // By the key of the subject.
};

// An entry at the end of one of its paths.
struct PathEnd {
  std::shared_ptr<const IndexEntry> entry;
  bool decides = false;
  bool has_other_paths = false;
};

// A message reaches a node if it meets all conditions on the way from the root. Most nodes have
// just one entry or one branch, which therefore need no container.
struct IndexNode : RefCounted {
  PathEnd end;
  // Each has the interval from 0 to its id, so a search for 0 finds them all by rank.
  IntervalTree<std::uint64_t, PathEnd> more_ends;
  Ref<IndexBranch> branch;
  Ref<FieldTree> more_branches;
};

}  // namespace leveret::config::rule
