#include "config/rule/index/rule_index.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "config/rule/index/nodes.h"

namespace leveret::config::rule {
namespace indexing {
namespace {

using Test = IndexCondition::Test;
using Conditions = std::span<const IndexCondition*>;

template <typename Part>
Part& editable(Ref<Part>* slot) {
  if (!*slot) *slot = new Part;
  return unshared(slot);
}

// Returns the name under which a FieldTree has the field at this depth, or nothing at the end.
std::optional<std::string_view> member_name(const Subject& subject, std::size_t depth) {
  const Field& field = *subject.field;
  const bool is_header = field.kind == Field::Kind::kHeader;
  if (subject.expects_null || (!is_header && field.path.empty())) return std::nullopt;
  if (depth == 0) return field.reads_body() ? "body" : "headers";
  if (is_header && depth == 1) return field.name;
  if (depth > field.path.size()) return std::nullopt;
  if (const auto* name = std::get_if<std::string>(&field.path[depth - 1])) return *name;
  return std::nullopt;
}

const IndexBranch* find_branch(const IndexNode& node, const Subject& subject) {
  if (node.branch && node.branch->subject.key.view() == subject.key.view())
    return node.branch.get();
  const FieldTree* tree = node.more_branches.get();
  for (std::size_t depth = 0; tree != nullptr; ++depth) {
    const auto name = member_name(subject, depth);
    if (!name) {
      const Ref<IndexBranch>* branch = tree->branches.find(subject.key.view());
      return branch == nullptr ? nullptr : branch->get();
    }
    const Ref<FieldTree>* member = tree->members.find(*name);
    tree = member == nullptr ? nullptr : member->get();
  }
  return nullptr;
}

bool has_edge(const IndexBranch* branch, const IndexCondition& edge) {
  if (branch == nullptr) return false;
  if (edge.test == Test::kEqual)
    return branch->equal.find(NodesByConstant::normalize(edge.value)) != nullptr;
  if (edge.test == Test::kWord) return branch->words.find(edge.text_low.view()) != nullptr;
  if (!edge.is_range()) return branch->presence != nullptr;
  if (edge.test == Test::kNumberRange) return branch->numbers.contains(edge.low, edge.high);
  return (edge.test == Test::kTextRange ? branch->texts : branch->reversed_texts)
      .contains(edge.text_low.view(), edge.text_end.view());
}

// REQUIRES: a range leads to the node, so all of its own edges are movable.
Ranks ranks_below(const IndexNode& node) {
  // A change must not take time for each of many fields.
  constexpr std::int64_t kBranchesMax = 16;
  if (node.more_branches && node.more_branches->branch_count > kBranchesMax)
    return Ranks::unknown();
  Ranks ranks = node.more_ends.ranks();
  const auto include = [&ranks](const IndexBranch& branch) {
    if (branch.presence) ranks.include(ranks_below(*branch.presence));
    if (branch.word_count > kBranchesMax) {
      ranks = Ranks::unknown();
    } else {
      branch.words.for_each([&ranks](const SharedString&, const Ref<IndexNode>& next) {
        ranks.include(ranks_below(*next));
      });
    }
    ranks.include(branch.numbers.ranks());
    ranks.include(branch.texts.ranks());
    ranks.include(branch.reversed_texts.ranks());
  };
  if (node.end.entry) ranks.include(node.end.entry->ranks());
  if (node.branch) include(*node.branch);
  if (node.more_branches) node.more_branches->for_each_branch(include);
  return ranks;
}

// Estimates how many others a message would follow together with this new edge.
std::size_t crowding_of(const IndexNode& node, const IndexCondition& edge) {
  const IndexBranch* branch = find_branch(node, edge.subject);
  if (branch == nullptr) {
    // Every message that reaches the node pays for each such subject.
    constexpr std::int64_t kFewBranches = 16;
    const bool is_always_read = edge.subject.expects_null || edge.subject.function;
    const std::int64_t branches = node.more_branches ? node.more_branches->branch_count : 0;
    if (!is_always_read || branches < kFewBranches) return 0;
    // Chance decides among them, so a subject that many rules share soon gets its branch.
    const auto count = static_cast<std::size_t>(branches);
    return count + (std::hash<std::string_view>()(edge.subject.key.view()) + count * 7) % 16;
  }
  if (!edge.is_range()) return 0;
  if (edge.test == Test::kNumberRange)
    return branch->numbers.overlaps(edge.low, edge.high, branch->edge_count);
  return (edge.test == Test::kTextRange ? branch->texts : branch->reversed_texts)
      .overlaps(edge.text_low.view(), edge.text_end.view(), branch->edge_count);
}

// Chooses the movable condition that is tested next. An existing edge wins, because it costs a
// message nothing more. Otherwise the edge wins that tells the most rules apart. If each rule has
// its own prefix and a time window that overlaps the others, the prefix wins after a few rules.
std::size_t choose_next(const IndexNode& node, Conditions all) {
  // A few rules keep the order of their paths, which has the cheaper fields first.
  constexpr std::size_t kHeadStart = 2;
  const auto cost = [&](const IndexCondition* edge) -> std::size_t {
    if (has_edge(find_branch(node, edge->subject), *edge)) return 0;
    return 1 + crowding_of(node, *edge) + (edge == all[0] ? 0 : kHeadStart);
  };
  return static_cast<std::size_t>(std::ranges::min_element(all, {}, cost) - all.begin());
}

// Up to this many words are searched for one by one.
constexpr std::uint32_t kUnfilteredWordsMax = 6;

void note_new_word(IndexBranch& branch, std::string_view word) {
  if (++branch.word_count <= kUnfilteredWordsMax) return;
  if (branch.word_filter && !branch.word_filter->is_full())
    return unshared(&branch.word_filter).add(word);
  // This also forgets the words that have been removed.
  branch.word_filter = new WordFilter(std::size_t{2} * branch.word_count);
  branch.words.for_each(
      [&](const SharedString& one, const Ref<IndexNode>&) { branch.word_filter->add(one.view()); });
}

void add_list_values(IndexBranch& branch, const std::vector<IndexCondition>& list,
                     const NodesByConstant::Key& edge) {
  for (const IndexCondition& one : list) {
    const NodesByConstant::Lookup key = NodesByConstant::normalize(one.value);
    const auto stored = [&] { return NodesByConstant::Key{key.kind, key.bits, one.text_low}; };
    *branch.list_values.insert(key, stored).value = edge;
    branch.text_bytes_max = std::max(branch.text_bytes_max, key.text.size());
  }
}

void remove_list_values(IndexBranch& branch, const std::vector<IndexCondition>& list) {
  for (const IndexCondition& one : list)
    branch.list_values.erase(NodesByConstant::normalize(one.value));
}

// The insertion or removal of one path. Its functions create the parts that are missing, and drop
// those that become empty. `rest` are the conditions that have not been followed yet.
class Change {
 public:
  // `end` has no entry for a removal.
  Change(const IndexPath& path, std::uint64_t id, PathEnd end)
      : path_(path), id_(id), end_(std::move(end)) {}

  void apply(Ref<IndexNode>* root) const {
    std::vector<const IndexCondition*> all;
    all.reserve(path_.conditions.size());
    for (const IndexCondition& condition : path_.conditions) all.push_back(&condition);
    change_node(root, all);
  }

 private:
  void change_node(Ref<IndexNode>* slot, Conditions rest) const {
    const bool ends_early = path_.may_end_early && !*slot && rest.size() < path_.conditions.size();
    IndexNode& node = editable(slot);
    if (!end_.entry) {
      remove_below(node, rest);
      if (!node.end.entry && node.more_ends.empty() && !node.branch && !node.more_branches)
        *slot = nullptr;
    } else if (rest.empty() || ends_early) {
      add_end(node, end_.decides && rest.empty());
    } else {
      if (rest[0]->is_movable()) std::swap(rest[0], rest[choose_next(node, rest)]);
      follow(node, rest);
    }
  }

  // Several paths of an entry may end at the same node.
  void add_end(IndexNode& node, bool decides) const {
    const auto fill = [&](PathEnd* end) {
      *end = {end_.entry, decides || end->decides, end_.has_other_paths};
      return std::optional(end_.entry->ranks());
    };
    if (!node.end.entry || node.end.entry->id == id_) {
      fill(&node.end);
    } else {
      node.more_ends.change(0, id_, fill);
    }
  }

  // Tries each way that the insertion may have chosen.
  void remove_below(IndexNode& node, Conditions rest) const {
    if (node.end.entry && node.end.entry->id == id_) node.end = {};
    if (node.more_ends.contains(0, id_))
      node.more_ends.change(0, id_, [](PathEnd*) { return std::optional<Ranks>(); });
    for (std::size_t i = 0; i < rest.size() && (i == 0 || rest[0]->is_movable()); ++i) {
      if (!has_edge(find_branch(node, rest[i]->subject), *rest[i])) continue;
      std::swap(rest[0], rest[i]);
      follow(node, rest);
      std::swap(rest[0], rest[i]);
    }
  }

  void follow(IndexNode& node, Conditions rest) const {
    // Both are null if the subject is new and the node's own place is free.
    if (find_branch(node, rest[0]->subject) == node.branch.get()) {
      change_branch(&node.branch, rest);
    } else {
      change_tree(&node.more_branches, 0, rest);
    }
  }

  // Returns the change in the number of branches.
  int change_tree(Ref<FieldTree>* slot, std::size_t depth, Conditions rest) const {
    const Subject& subject = rest[0]->subject;
    FieldTree& tree = editable(slot);
    int added = 0;
    if (const auto name = member_name(subject, depth)) {
      if (!tree.example) tree.example = subject.field;
      const auto member = tree.members.insert(*name, [&] { return SharedString(*name); });
      added = change_tree(member.value, depth + 1, rest);
      if (member.fresh) ++tree.member_count;
      if (!*member.value && tree.members.erase(*name)) --tree.member_count;
    } else {
      const auto branch = tree.branches.insert(subject.key.view(), [&] { return subject.key; });
      change_branch(branch.value, rest);
      if (branch.fresh) ++added;
      if (!*branch.value && tree.branches.erase(subject.key.view())) --added;
    }
    tree.branch_count += added;
    if (tree.branch_count == 0) *slot = nullptr;
    return added;
  }

  // Returns the conditions that have been followed, and are in the same group as the next one.
  std::vector<IndexCondition> followed_in_group(Conditions rest) const {
    std::vector<IndexCondition> followed;
    const std::uint16_t group = rest[0]->subject.group;
    for (const IndexCondition& it : path_.conditions) {
      if (group != 0 && it.subject.group == group && std::ranges::count(rest, &it) == 0)
        followed.push_back(it);
    }
    return followed;
  }

  void change_branch(Ref<IndexBranch>* slot, Conditions rest) const {
    const IndexCondition& edge = *rest[0];
    const std::string_view low = edge.text_low.view();
    const std::string_view end = edge.text_end.view();
    IndexBranch& branch = editable(slot);
    if (branch.edge_count == 0) {
      branch.subject = edge.subject;
      branch.element_filter = followed_in_group(rest);
    }
    branch.text_bytes_max = std::max({branch.text_bytes_max, low.size(), end.size()});
    // Returns whether the child remains.
    const auto change_child = [&](Ref<IndexNode>* child) {
      if (!*child) ++branch.edge_count;
      change_node(child, rest.subspan(1));
      if (!*child) --branch.edge_count;
      return *child != nullptr;
    };
    const auto change_range = [&](Ref<IndexNode>* child) {
      return change_child(child) ? std::optional(ranks_below(**child)) : std::nullopt;
    };
    if (edge.test == Test::kEqual) {
      const NodesByConstant::Lookup key = NodesByConstant::normalize(edge.value);
      const auto stored = [&] { return NodesByConstant::Key{key.kind, key.bits, edge.text_low}; };
      const auto child = branch.equal.insert(key, stored);
      if (child.fresh && edge.list) add_list_values(branch, *edge.list, stored());
      if (!change_child(child.value)) {
        branch.equal.erase(key);
        if (edge.list) remove_list_values(branch, *edge.list);
      }
    } else if (edge.test == Test::kWord) {
      const auto word = branch.words.insert(low, [&] { return edge.text_low; });
      if (word.fresh) note_new_word(branch, low);
      if (!change_child(word.value)) {
        branch.words.erase(low);
        if (--branch.word_count <= kUnfilteredWordsMax) branch.word_filter = nullptr;
      }
    } else if (!edge.is_range()) {
      change_child(&branch.presence);
    } else if (edge.test == Test::kNumberRange) {
      branch.numbers.change(edge.low, edge.high, change_range);
    } else {
      (edge.test == Test::kTextRange ? branch.texts : branch.reversed_texts)
          .change(low, end, change_range);
    }
    if (branch.edge_count == 0) *slot = nullptr;
  }

  const IndexPath& path_;
  const std::uint64_t id_;
  const PathEnd end_;
};

}  // namespace
}  // namespace indexing

void intrusive_ptr_add_ref(const IndexNode* node) {
  node->acquire();
}

void intrusive_ptr_release(const IndexNode* node) {
  if (node->release()) delete node;
}

bool RuleIndex::add_rule(const std::shared_ptr<const IndexEntry>& entry, const Expression& rule) {
  const std::vector<IndexPath> paths = usage_.add(entry->id, rule);
  add(entry, paths);
  return std::ranges::all_of(paths, &IndexPath::decides);
}

void RuleIndex::remove_rule(std::uint64_t id, const Expression& rule) {
  remove(id, usage_.remove(id, rule));
}

void RuleIndex::add(const std::shared_ptr<const IndexEntry>& entry,
                    const std::vector<IndexPath>& paths) {
  for (const IndexPath& path : paths)
    indexing::Change(path, entry->id, {entry, path.decides, paths.size() > 1}).apply(&root_);
}

void RuleIndex::remove(std::uint64_t id, const std::vector<IndexPath>& paths) {
  for (const IndexPath& path : paths) indexing::Change(path, id, {}).apply(&root_);
}

}  // namespace leveret::config::rule
