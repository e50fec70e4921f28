#include "exchange/content/rule_index.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <string>

#include "config/rule/parser.h"
#include "exchange/content/index_paths.h"
#include "protocol/base/persistent/interval_tree.h"

namespace leveret::exchange {
namespace {

using config::rule::Field;
using config::rule::Value;
template <typename Bound>
using Recipients = IntervalTree<Bound, std::shared_ptr<const Recipient>>;

// Units of a WorkBudget.
constexpr std::uint64_t kLookUpWork = 24;
constexpr std::uint64_t kRecipientWork = 24;
constexpr std::uint64_t kIndexedElementWork = 4;
constexpr std::uint64_t kTextBytesPerUnit = 8;

// A copy of a constant that owns its text, so that it can outlive its rule.
struct Constant {
  explicit Constant(const Value& of) : text(of.text), value(of) { value.text = text.view(); }

  SharedString text;
  Value value;
};

// Values that compare equal have the same hash. The hashes of other values are independent.
std::uint64_t hash_of(Value value, unsigned round) {
  using Kind = Value::Kind;
  if (value.kind == Kind::kReal && value.real >= -0x1p63 && value.real < 0x1p63 &&
      value.real == std::trunc(value.real)) {
    value = Value::of_integer(static_cast<std::int64_t>(value.real));
  }
  const std::uint64_t salt = std::uint64_t{round} << 8 | static_cast<std::uint64_t>(value.kind);
  if (value.kind == Kind::kText) return hash_bytes(value.text, salt);
  using Bytes = std::array<char, 8>;
  const auto bytes = value.kind == Kind::kReal ? std::bit_cast<Bytes>(value.real)
                                               : std::bit_cast<Bytes>(value.integer);
  return hash_bytes({bytes.data(), bytes.size()}, salt);
}

// The insertion or removal of one path of a recipient.
struct Change {
  const IndexPath& path;
  Recipients<double>::Id id;
  const std::shared_ptr<const Recipient>& added;  // Null for a removal.

  template <typename Bound>
  void apply(const Bound& low, const Bound& high, Recipients<Bound>* to) const {
    if (added) {
      to->insert(low, high, id, added);
    } else {
      to->erase(low, id);
    }
  }
};

// Returns the number of recipients that it has visited.
template <typename Bound, typename Point>
std::uint64_t collect(const Recipients<Bound>& from, const Point& at,
                      RuleIndex::Candidates* found) {
  std::uint64_t visited = 0;
  from.for_each_at(at, [&](const std::shared_ptr<const Recipient>& recipient) {
    ++visited;
    if (found->seen.insert(recipient.get())) found->undecided.push_back(recipient.get());
  });
  return visited;
}

}  // namespace

// A node holds the rules for which a message has met all equalities on the way from the root.
class RuleIndex::Node : public RefCounted {
 public:
  // Creates the node if it is missing, and removes it if it becomes empty.
  static void change(Ref<Node>* slot, const Change& change, std::size_t depth) {
    if (!*slot) *slot = new Node;
    Node& node = unshared(slot);
    if (depth == change.path.equalities.size() && change.path.ranges.empty()) {
      change.apply(false, false, change.path.decides ? &node.matching_ : &node.undecided_);
    } else {
      node.change_branch(change, depth);
    }
    if (node.matching_.empty() && node.undecided_.empty() && node.headers_.empty() &&
        node.others_.empty()) {
      *slot = nullptr;
    }
  }

  // Returns the number of recipients that it has visited.
  std::uint64_t find_here(Candidates* found) const {
    const std::size_t before = found->matching.size();
    matching_.for_each_at(false,
                          [found](const auto& one) { found->matching.push_back(one.get()); });
    return found->matching.size() - before + collect(undecided_, false, found);
  }

  void find(MessageFields& message, Candidates* found) const {
    if (!message.budget().spend(find_here(found) * kRecipientWork)) return note_stop(found);
    // Rules may name many more headers than a message has.
    for (const auto& header : headers_.empty() ? protocol::FieldTable() : message.headers()) {
      if (!message.budget().spend(kLookUpWork + header.name.size() / kTextBytesPerUnit)) break;
      const Branch* branch = headers_.find(header.name);
      // If two headers have the same name, the first one counts.
      if (branch == nullptr || !found->seen.insert(branch)) continue;
      follow(*branch, Value::of_header(header.value), message, found);
    }
    others_.for_each([&](const SharedString&, const Branch& branch) {
      if (!message.budget().spend(kLookUpWork)) return;
      if (branch.field->has_each) {
        follow_each(branch, message, found);
      } else {
        follow(branch, message.get(*branch.field), message, found);
      }
      if (message.budget().exceeded()) note_stop(branch, found);
    });
    if (message.budget().exceeded()) note_stop(found);
  }

 private:
  struct ByConstant {
    using Key = Constant;
    using Value = Ref<Node>;
    using Lookup = config::rule::Value;
    static Lookup lookup(const Key& key) { return key.value; }
    static bool equal(const Key& key, const Lookup& other) {
      return std::is_eq(compare(key.value, other));
    }
    static std::uint64_t hash(const Lookup& value, unsigned round) { return hash_of(value, round); }
  };
  // The children and ranges that test one field.
  struct Branch {
    std::shared_ptr<const Field> field;
    PersistentMap<ByConstant> equal;
    Recipients<double> numbers;
    Recipients<std::string> texts;
  };

  void change_branch(const Change& change, std::size_t depth) {
    const IndexPath& path = change.path;
    const bool by_equality = depth < path.equalities.size();
    const auto& field = by_equality ? path.equalities[depth].field : path.ranges.front().field;
    StringMap<Branch>& branches = field->kind == Field::Kind::kHeader ? headers_ : others_;
    Branch& branch = *branches.insert(field->name, [&] { return SharedString(field->name); }).value;
    if (!branch.field) branch.field = field;
    if (by_equality) {
      const Value& value = path.equalities[depth].value;
      Ref<Node>* next = branch.equal.insert(value, [&] { return Constant(value); }).value;
      Node::change(next, change, depth + 1);
      if (!*next) branch.equal.erase(value);
    } else if (const IndexPath::Range& range = path.ranges.front(); range.of_text) {
      change.apply(range.text_low, range.text_high, &branch.texts);
    } else {
      change.apply(range.low, range.high, &branch.numbers);
    }
    if (branch.equal.empty() && branch.numbers.empty() && branch.texts.empty()) {
      branches.erase(field->name);
    }
  }

  static void follow(const Branch& branch, const Value& value, MessageFields& message,
                     Candidates* found) {
    if (value.kind == Value::Kind::kNull || value.kind == Value::Kind::kOpaque) return;
    config::rule::WorkBudget& budget = message.budget();
    if (value.is_number()) {
      budget.spend(kLookUpWork + collect(branch.numbers, value.real, found) * kRecipientWork);
    }
    if (value.kind == Value::Kind::kText && !branch.texts.empty()) {
      // Comparing with a bound reads no more bytes than the shorter of the two texts has.
      const std::uint64_t work =
          kRecipientWork + std::min(value.text.size(), config::rule::kRuleBytesMax) / 32;
      budget.spend((1 + collect(branch.texts, std::min(value.text, kAboveAllText), found)) * work);
    }
    // No rule has a longer constant, and hashing the text would read all of it.
    if (branch.equal.empty() || value.text.size() > config::rule::kRuleBytesMax) return;
    if (!budget.spend(kLookUpWork + value.text.size() / kTextBytesPerUnit)) return;
    const Ref<Node>* next = branch.equal.find(value);
    // An array may have the same value many times.
    if (next != nullptr && (!branch.field->has_each || found->seen.insert(next->get()))) {
      (*next)->find(message, found);
    }
  }

  static void follow_each(const Branch& branch, MessageFields& message, Candidates* found) {
    const config::rule::Elements elements = message.get_each(*branch.field);
    for (std::size_t i = 0; i < elements.size && message.budget().spend(kIndexedElementWork); ++i) {
      follow(branch, elements[i], message, found);
    }
  }

  // Sets found->stopped_at to a recipient in or below this node, unless it is set.
  void note_stop(Candidates* found) const {
    note_stop(undecided_, found);
    note_stop(matching_, found);
    for (const StringMap<Branch>* branches : {&others_, &headers_}) {
      if (found->stopped_at != nullptr) return;
      branches->for_each(
          [found](const SharedString&, const Branch& one) { note_stop(one, found); });
    }
  }

  static void note_stop(const Branch& branch, Candidates* found) {
    note_stop(branch.numbers, found);
    note_stop(branch.texts, found);
    if (found->stopped_at != nullptr) return;
    branch.equal.for_each([found](const Constant&, const Ref<Node>& next) {
      if (found->stopped_at == nullptr) next->note_stop(found);
    });
  }

  template <typename Bound>
  static void note_stop(const Recipients<Bound>& among, Candidates* found) {
    if (found->stopped_at == nullptr && !among.empty()) found->stopped_at = among.any().get();
  }

  // Recipients without a further condition to look up. All are stored at the same point.
  Recipients<bool> matching_;
  Recipients<bool> undecided_;
  StringMap<Branch> headers_;
  StringMap<Branch> others_;
};

void intrusive_ptr_add_ref(const RuleIndex::Node* node) {
  node->acquire();
}

void intrusive_ptr_release(const RuleIndex::Node* node) {
  if (node->release()) delete node;
}

void RuleIndex::add(const std::shared_ptr<const Recipient>& recipient, const SharedString& key) {
  change(*recipient, key, recipient);
}

void RuleIndex::remove(const Recipient& recipient, const SharedString& key) {
  change(recipient, key, nullptr);
}

void RuleIndex::change(const Recipient& recipient, const SharedString& key,
                       const std::shared_ptr<const Recipient>& added) {
  if (!recipient.terms.rule) {
    Ref<Node>* node = by_key_.insert(key.view(), [&] { return key; }).value;
    Node::change(node, {IndexPath{{}, {}, /*decides=*/true}, {recipient.id, 0}, added}, 0);
    if (!*node) by_key_.erase(key.view());
    return;
  }
  std::uint64_t number = 0;
  for (const IndexPath& path : index_paths(*recipient.terms.rule)) {
    Node::change(&root_, {path, {recipient.id, number++}, added}, 0);
  }
}

void RuleIndex::find_by_key(std::string_view key, Candidates* found) const {
  const Ref<Node>* node = by_key_.find(key);
  if (node != nullptr && found->seen.insert(node->get())) (*node)->find_here(found);
}

void RuleIndex::find_by_rule(MessageFields& message, Candidates* found) const {
  if (root_) root_->find(message, found);
}

}  // namespace leveret::exchange
