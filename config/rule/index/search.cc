#include "config/rule/index/search.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "config/rule/index/nodes.h"
#include "config/rule/like.h"

namespace leveret::config::rule {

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

   private:
    Walk& walk_;
    const FieldTree& tree_;
    std::size_t missing_;
  };

  void visit_end(const PathEnd& end) {
    const IndexEntry& entry = *end.entry;
    if (budget_.spend(kEntryWork) && (!end.has_other_paths || search_.seen_.insert(&entry))) {
      if (!end.decides) ++search_.evaluations_;
      if (visitor_.visit(entry, end.decides)) search_.best_ = entry.ranks();
    }
    if (budget_.exceeded()) search_.stopped_at_ = &entry;
  }

  // `value` is that of the tree's own field, or null if that has not been read.
  void visit_tree(const FieldTree& tree, std::size_t depth, const Value* value) {
    if (budget_.exceeded()) return;
    tree.branches.for_each([&](const SharedString&, const Ref<IndexBranch>& branch) {
      const bool is_own = !branch->subject.function && branch->subject.field->path.size() < depth;
      visit_branch(*branch, is_own ? value : nullptr);
    });
    if (tree.member_count == 0 || visit_present_members(tree, depth)) return;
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
    const bool is_listed = message_->list_members(*tree.example, depth - 1, finder);
    if (budget_.exceeded()) note_stop(tree);
    for (std::size_t i = first; is_listed && i < members.size(); ++i) {
      const auto [member, value] = members[i];
      visit_tree(*member, depth + 1, &value);
    }
    members.resize(first);
    return is_listed;
  }

  void visit_branch(const IndexBranch& branch, const Value* known) {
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
    if (budget_.exceeded()) note_stop(branch);
  }

  void follow(const IndexBranch& branch, const Value& value) {
    if ((value.kind == Value::Kind::kNull) != branch.subject.expects_null) return;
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
    for (std::size_t i = 0; i < elements.size && budget_.spend(kPointWork); ++i) {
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
    if ((value.kind == Value::Kind::kNull) != branch.subject.expects_null) return;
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

  // These functions set stopped_at_ to an entry below their argument, unless it is set.
  [[gnu::cold]] void note_stop(const IndexNode& node) {
    if (search_.stopped_at_ != nullptr) return;
    search_.stopped_at_ = (node.more_ends.empty() ? node.end : node.more_ends.any()).entry.get();
    if (node.branch) note_stop(*node.branch);
    if (node.more_branches) note_stop(*node.more_branches);
  }
  [[gnu::cold]] void note_stop(const FieldTree& tree) {
    if (search_.stopped_at_ != nullptr) return;
    tree.for_each_branch([this](const IndexBranch& branch) { note_stop(branch); });
  }
  [[gnu::cold]] void note_stop(const IndexBranch& branch) {
    if (search_.stopped_at_ != nullptr) return;
    if (branch.presence) return note_stop(*branch.presence);
    if (!branch.numbers.empty()) return note_stop(*branch.numbers.any());
    if (!branch.texts.empty()) return note_stop(*branch.texts.any());
    if (!branch.reversed_texts.empty()) return note_stop(*branch.reversed_texts.any());
    branch.words.for_each(
        [this](const SharedString&, const Ref<IndexNode>& next) { note_stop(*next); });
    branch.equal.for_each(
        [this](const NodesByConstant::Key&, const Ref<IndexNode>& next) { note_stop(*next); });
  }

  IndexSearch& search_;
  FieldSource* const message_;
  WorkBudget& budget_;
  Visitor& visitor_;
  std::size_t open_arrays_ = 0;  // The calls of follow_each() that are running.
};

void IndexSearch::find(const RuleIndex& index, FieldSource& message, Visitor& visitor) {
  if (index.root()) Walk(*this, &message, message.budget(), visitor).visit_node(*index.root());
}

void IndexSearch::find_unconditional(const RuleIndex& index, Visitor& visitor) {
  if (!index.root() || !seen_.insert(&index)) return;
  WorkBudget unlimited(UINT64_MAX);
  Walk(*this, nullptr, unlimited, visitor).visit_ends(*index.root());
}

}  // namespace leveret::config::rule
