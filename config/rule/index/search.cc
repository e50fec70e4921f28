#include "config/rule/index/search.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "config/rule/index/element_filter.h"
#include "config/rule/index/nodes.h"
#include "config/rule/like.h"

namespace leveret::config::rule {

namespace {

const IndexEntry* entry_below(const IndexNode& node);

const IndexEntry* entry_below(const PathEnd& end) {
  return end.entry.get();
}

const IndexEntry* entry_below(const IndexBranch& branch) {
  const IndexEntry* found = nullptr;
  branch.any_edge(
      [&](const Ref<IndexNode>& next) { return (found = entry_below(*next)) != nullptr; });
  return found;
}

const IndexEntry* entry_below(const FieldTree& tree) {
  const IndexEntry* found = nullptr;
  tree.any_branch([&](const IndexBranch& one) { return (found = entry_below(one)) != nullptr; });
  return found;
}

const IndexEntry* entry_below(const IndexNode& node) {
  if (node.end.entry) return entry_below(node.end);
  if (!node.more_ends.empty()) return entry_below(node.more_ends.any());
  return node.branch ? entry_below(*node.branch) : entry_below(*node.more_branches);
}

}  // namespace

// One pass through one index, depth first. It reaches each node at most once.
class IndexSearch::Walk {
 public:
  // `message` may be null if only visit_ends() is called.
  Walk(IndexSearch& search, FieldSource* message, WorkBudget& budget, Visitor& visitor)
      : search_(search), message_(message), budget_(budget), visitor_(visitor) {}

  void visit_node(const IndexNode& node) {
    visit_ends(node);
    if (node.branch) visit_branch(*node.branch, nullptr);
    if (node.more_branches) visit_tree(*node.more_branches, 0, nullptr);
  }

  void visit_ends(const IndexNode& node) {
    if (node.end.entry && wants(node.end.entry->ranks())) visit_end(node.end);
    node.more_ends.search(0, nullptr, *this, [this](const PathEnd& end) { visit_end(end); });
  }

  // These two functions guide the search of an IntervalTree.
  bool wants(const Ranks& ranks) const {
    return !budget_.exceeded() &&
           (search_.wanted_ == Wanted::kAll || ranks.beats(search_.best_, search_.wanted_));
  }
  bool prefers(const Ranks& one, const Ranks& other) const {
    return search_.wanted_ != Wanted::kAll && one.beats(other, search_.wanted_);
  }

 private:
  // Units of a WorkBudget.
  static constexpr std::uint64_t kLookUpWork = 24;
  static constexpr std::uint64_t kEntryWork = 24;
  static constexpr std::uint64_t kPointWork = 4;
  static constexpr std::uint64_t kHashedBytesPerUnit = 8;
  static constexpr std::uint64_t kBoundBytesPerUnit = 32;

  using SuffixBuffer = std::array<char, kLikeBytesMax>;

  // Pushes the members of an object that a FieldTree has too.
  class MemberFinder final : public MemberVisitor {
   public:
    MemberFinder(Walk& walk, const FieldTree& tree)
        : walk_(walk), tree_(tree), missing_(tree.member_count) {}

    std::size_t missing() const override { return walk_.budget_.exceeded() ? 0 : missing_; }
    Value* place_for(std::string_view name) override {
      walk_.budget_.spend(kLookUpWork + name.size() / kHashedBytesPerUnit);
      const Ref<FieldTree>* member = tree_.members.find(name);
      // If two members have the same name, the first one counts.
      if (member == nullptr || !walk_.search_.seen_.insert(member->get())) return nullptr;
      --missing_;
      return &walk_.search_.members_.emplace_back(member->get(), Value()).second;
    }
    void note_unread(ReadProblem problem) override {
      tree_.any_branch([&](const IndexBranch& one) { return !walk_.put_aside(one, problem); });
    }

   private:
    Walk& walk_;
    const FieldTree& tree_;
    std::size_t missing_;
  };

  void visit_end(const PathEnd& end) {
    const IndexEntry& entry = *end.entry;
    if (budget_.spend(kEntryWork) && (!end.has_other_paths || search_.seen_.insert(&entry))) {
      const std::uint64_t before = unassigned_work();
      if (visitor_.visit(entry, end.decides)) search_.best_ = entry.ranks();
      if (end.decides) return;
      ++search_.evaluations_;
      assign_work(before, end);
    } else if (budget_.exceeded()) {
      visitor_.note_work(entry, kEntryWork);
    }
  }

  // `value` is that of the tree's own field, or null if that has not been read.
  void visit_tree(const FieldTree& tree, std::size_t depth, const Value* value) {
    if (budget_.exceeded()) return;
    tree.branches.for_each([&](const SharedString&, const Ref<IndexBranch>& branch) {
      const bool is_own = !branch->subject.function && branch->subject.field->path.size() < depth;
      visit_branch(*branch, is_own ? value : nullptr);
    });
    if (tree.member_count == 0 || budget_.exceeded() || visit_present_members(tree, depth)) return;
    tree.members.for_each([&](const SharedString&, const Ref<FieldTree>& member) {
      visit_tree(*member, depth + 1, nullptr);
    });
  }

  // Rules may name many more fields than a message has. Returns false if it has visited nothing,
  // and the fields must be read one by one.
  bool visit_present_members(const FieldTree& tree, std::size_t depth) {
    const std::uint32_t few = tree.example->reads_body() ? 6 : 2;
    if (depth == 0 || tree.member_count <= few) return false;
    auto& members = search_.members_;
    const std::size_t first = members.size();
    MemberFinder finder(*this, tree);
    const std::uint64_t before = unassigned_work();
    const bool is_listed = message_->list_members(*tree.example, depth - 1, finder);
    assign_work(before, tree);
    for (std::size_t i = first; is_listed && i < members.size(); ++i) {
      const auto [member, value] = members[i];
      visit_tree(*member, depth + 1, &value);
    }
    members.resize(first);
    return is_listed;
  }

  void visit_branch(const IndexBranch& branch, const Value* known) {
    if (budget_.exceeded()) return;
    const std::uint64_t before = unassigned_work();
    const Subject& subject = branch.subject;
    if (budget_.spend(kLookUpWork)) {
      ++search_.evaluations_;
      if (subject.field->has_each) {
        follow_each(branch);
      } else if (subject.function) {
        const TextStack::Scope scope(message_->texts());
        follow(branch, compute(*subject.function, {}, *message_));
      } else {
        follow(branch, known != nullptr ? *known : message_->get(*subject.field));
      }
    }
    assign_work(before, branch);
  }

  void follow(const IndexBranch& branch, const Value& value) {
    if ((value.kind == Value::Kind::kNull) != branch.subject.expects_null)
      return leave(branch, value);
    if (branch.presence) visit_node(*branch.presence);
    if (const IndexNode* next = find_equal(branch, value)) visit_node(*next);
    if (value.is_number()) return follow_number(branch, value.real, nullptr);
    if (value.kind != Value::Kind::kText) return;
    if (!branch.words.empty()) follow_words(branch, value.text);
    if (!branch.texts.empty()) follow_text(branch.texts, front_of(value.text, branch), nullptr);
    if (branch.reversed_texts.empty()) return;
    SuffixBuffer buffer;
    follow_text(branch.reversed_texts, back_of(value.text, branch, &buffer), nullptr);
  }

  const IndexNode* find_equal(const IndexBranch& branch, const Value& value) {
    if (branch.equal.empty() || value.text.size() > branch.text_bytes_max) return nullptr;
    if (!budget_.spend(kLookUpWork + value.text.size() / kHashedBytesPerUnit)) return nullptr;
    NodesByConstant::Lookup key = NodesByConstant::normalize(value);
    if (!branch.list_values.empty()) {
      const NodesByConstant::Key* list = branch.list_values.find(key);
      if (list == nullptr) return nullptr;
      key = NodesByConstant::lookup(*list);
    }
    const Ref<IndexNode>* next = branch.equal.find(key);
    return next == nullptr ? nullptr : next->get();
  }

  [[gnu::noinline]] void follow_words(const IndexBranch& branch, std::string_view text) {
    const auto enter = [this](const Ref<IndexNode>& next) {
      if (search_.seen_.insert(next.get())) visit_node(*next);
    };
    if (!branch.word_filter) {
      return branch.words.for_each([&](const SharedString& word, const Ref<IndexNode>& next) {
        if (budget_.spend(kLookUpWork) && contains_word(text, word.view(), budget_)) enter(next);
      });
    }
    branch.word_filter->scan(text, budget_, [&](std::string_view word) {
      budget_.spend(kLookUpWork);
      if (const Ref<IndexNode>* next = branch.words.find(word)) enter(*next);
    });
  }

  void follow_number(const IndexBranch& branch, double number, const double* previous) {
    if (branch.numbers.empty() || !budget_.spend(kLookUpWork)) return;
    branch.numbers.search(number, previous, *this,
                          [this](const Ref<IndexNode>& next) { visit_node(*next); });
  }

  void follow_text(const IndexBranch::TextRanges& ranges, std::string_view text,
                   const std::string_view* previous) {
    const std::uint64_t work = text.size() / kBoundBytesPerUnit;
    if (!budget_.spend(kLookUpWork + work)) return;
    ranges.search(text, previous, *this, [&](const Ref<IndexNode>& next) {
      if (budget_.spend(work)) visit_node(*next);
    });
  }

  // These two return as much of the text as the bounds of the branch can tell apart.
  static std::string_view front_of(std::string_view text, const IndexBranch& branch) {
    return text.starts_with(kAboveAllText) ? kAboveAllText : text.substr(0, branch.text_bytes_max);
  }
  static std::string_view back_of(std::string_view text, const IndexBranch& branch,
                                  SuffixBuffer* buffer) {
    const std::size_t size = std::min({text.size(), branch.text_bytes_max, buffer->size()});
    std::copy_n(text.rbegin(), size, buffer->begin());
    return {buffer->data(), size};
  }

  // Ranges are searched in the order of the values, so that each range is found only once however
  // many elements lie in it.
  void follow_each(const IndexBranch& branch) {
    search_.points_.resize(IndexPath::kConditionsMax);
    Points& points = search_.points_[open_arrays_++];
    points.numbers.clear();
    points.bytes.clear();
    points.texts.clear();
    points.reversed_texts.clear();
    const Expression* function = branch.subject.function.get();
    const Elements elements = message_->get_each(*branch.subject.field);
    std::optional<ElementFilter> filter;
    // In a damaged body, one NULL stands for all the elements behind the damage.
    if (!branch.element_filter.empty() && !branch.subject.expects_null)
      filter.emplace(branch.element_filter, elements, *message_);
    for (std::size_t i = 0; i < elements.size && budget_.spend(kPointWork); ++i) {
      if (filter && !filter->accepts(i)) continue;
      const TextStack::Scope scope(message_->texts());
      const Value element = elements[i];
      add_element(branch, function ? compute(*function, element, *message_) : element, &points);
    }
    std::ranges::sort(points.numbers);
    for (std::size_t i = 0; i < points.numbers.size(); ++i)
      follow_number(branch, points.numbers[i], i == 0 ? nullptr : &points.numbers[i - 1]);
    follow_texts(branch.texts, points.bytes, &points.texts);
    follow_texts(branch.reversed_texts, points.bytes, &points.reversed_texts);
    // The memory for an unusually large array is given back.
    constexpr std::size_t kKeptMax = 1 << 15;
    if (elements.size > kKeptMax || points.bytes.size() > kKeptMax) {
      points = {};
      points.bytes.shrink_to_fit();
    }
    --open_arrays_;
  }

  void add_element(const IndexBranch& branch, const Value& value, Points* points) {
    if ((value.kind == Value::Kind::kNull) != branch.subject.expects_null)
      return leave(branch, value);
    const IndexNode* presence = branch.presence.get();
    for (const IndexNode* next : {presence, find_equal(branch, value)}) {
      if (next != nullptr && search_.seen_.insert(next)) visit_node(*next);
    }
    if (value.is_number() && !branch.numbers.empty()) points->numbers.push_back(value.real);
    if (value.kind != Value::Kind::kText) return;
    if (!branch.words.empty()) follow_words(branch, value.text);
    const auto keep = [points](std::string_view text) {
      points->bytes += text;
      return std::pair(points->bytes.size() - text.size(), text.size());
    };
    if (!branch.texts.empty()) points->texts.push_back(keep(front_of(value.text, branch)));
    if (branch.reversed_texts.empty()) return;
    SuffixBuffer buffer;
    points->reversed_texts.push_back(keep(back_of(value.text, branch, &buffer)));
  }

  void follow_texts(const IndexBranch::TextRanges& ranges, std::string_view bytes,
                    std::vector<std::pair<std::size_t, std::size_t>>* places) {
    const auto text_at = [bytes](const auto& at) { return bytes.substr(at.first, at.second); };
    std::ranges::sort(*places, {}, text_at);
    std::string_view previous;
    for (const auto& place : *places) {
      follow_text(ranges, text_at(place), &place == places->data() ? nullptr : &previous);
      previous = text_at(place);
    }
  }

  // The value meets no condition of the branch.
  void leave(const IndexBranch& branch, const Value& value) {
    if (value.is_unread()) [[unlikely]]
      put_aside(branch, value.problem());
  }

  // Keeps the branch for the UnreadWalk. Returns false if that has enough to do.
  [[gnu::cold]] bool put_aside(const IndexBranch& branch, ReadProblem problem) {
    constexpr std::size_t kBranchesMax = 64;
    if (search_.unread_.size() == kBranchesMax) {
      visitor_.skip_unread(problem);
      return false;
    }
    if (search_.seen_.insert(&branch)) search_.unread_.emplace_back(&branch, problem);
    return true;
  }

  std::uint64_t unassigned_work() const { return budget_.spent() - assigned_work_; }

  // Ends a step that began at the unassigned_work() `before`. The steps within it have taken their
  // own shares, so that many cheap rules do not make the condition above them look costly.
  template <typename Part>
  void assign_work(std::uint64_t before, const Part& part) {
    constexpr std::uint64_t kNotedWorkMin = 4096;
    const std::uint64_t work = unassigned_work() - before;
    assigned_work_ += work;
    if (work >= kNotedWorkMin || budget_.exceeded()) [[unlikely]]
      visitor_.note_work(*entry_below(part), work);
  }

  IndexSearch& search_;
  FieldSource* const message_;
  WorkBudget& budget_;
  Visitor& visitor_;
  std::size_t open_arrays_ = 0;  // The calls of follow_each() that are running.
  std::uint64_t assigned_work_ = 0;
};

// Follows the edges of the branches that were put aside, as if their conditions were met. It has a
// small budget of its own, so its cost does not grow with the number of rules.
class IndexSearch::UnreadWalk final : private Visitor {
 public:
  UnreadWalk(IndexSearch& search, FieldSource& message, Visitor& visitor)
      : search_(search), message_(message), visitor_(visitor) {}

  [[gnu::cold, gnu::noinline]] void run() {
    while (!search_.unread_.empty() && !message_.budget().exceeded()) {
      const IndexBranch& branch = *search_.unread_.back().first;
      problem_ = search_.unread_.back().second;
      search_.unread_.pop_back();
      const std::uint64_t before = message_.budget().spent();
      if (!follow_all(branch)) visitor_.skip_unread(problem_);
      if (message_.budget().exceeded())
        visitor_.note_work(*entry_below(branch), message_.budget().spent() - before);
    }
    search_.unread_.clear();
  }

 private:
  static constexpr std::uint64_t kWorkMax = 8192;
  static constexpr std::uint64_t kEntryWork = 64;
  static constexpr int kEdgesMax = 32;  // One long list must not hide the other branches.

  // Returns false if it has left something out.
  bool follow_all(const IndexBranch& branch) {
    Walk walk(search_, &message_, budget_, *this);
    int edges = 0;
    return !branch.any_edge([&](const Ref<IndexNode>& next) {
      if (++edges > kEdgesMax) return true;
      // A rule that asks whether a conversion IS NOT NULL has got its answer.
      if (next != branch.presence || is_body_problem(problem_)) walk.visit_node(*next);
      return !charge(0);
    });
  }

  // Also counts a share of what the message has paid meanwhile, so that a series of costly rules
  // ends this walk long before the message would be refused.
  bool charge(std::uint64_t work) {
    constexpr std::uint64_t kShare = 128;
    const std::uint64_t spent = message_.budget().spent();
    return budget_.spend(work + (spent - std::exchange(message_work_, spent)) / kShare);
  }

  bool visit(const IndexEntry& entry, bool is_certain) override {
    visitor_.visit_unread(entry, is_certain, problem_);
    charge(kEntryWork);
    return false;
  }
  void skip_unread(ReadProblem problem) override { visitor_.skip_unread(problem); }

  IndexSearch& search_;
  FieldSource& message_;
  Visitor& visitor_;
  WorkBudget budget_{kWorkMax};
  std::uint64_t message_work_ = message_.budget().spent();
  ReadProblem problem_ = ReadProblem::kNone;
};

void IndexSearch::find(const RuleIndex& index, FieldSource& message, Visitor& visitor) {
  if (index.root()) Walk(*this, &message, message.budget(), visitor).visit_node(*index.root());
  if (!unread_.empty()) [[unlikely]]
    UnreadWalk(*this, message, visitor).run();
}

void IndexSearch::find_unconditional(const RuleIndex& index, Visitor& visitor) {
  if (!index.root() || !seen_.insert(&index)) return;
  WorkBudget unlimited(UINT64_MAX);
  Walk(*this, nullptr, unlimited, visitor).visit_ends(*index.root());
}

}  // namespace leveret::config::rule
