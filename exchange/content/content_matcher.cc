#include "exchange/content/content_matcher.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "config/model/router_binding.h"
#include "exchange/match_context.h"

namespace leveret::exchange {

using config::rule::IndexEntry;
using config::rule::IndexSearch;
using config::rule::Wanted;

// Puts the recipients of one message into context.recipients, and notes the rules that are costly
// or cannot read it.
class ContentMatcher::Search final : private IndexSearch::Visitor {
 public:
  Search(const ContentMatcher& router, MatchContext& context, Wanted wanted,
         std::optional<std::int64_t> left_out = std::nullopt)
      : router_(router), context_(context), wanted_(wanted), left_out_(left_out) {}

  void run(const RouteRequest& request) { run(request, router_.rules_); }

  void run(const RouteRequest& request, const config::rule::RuleIndex& rules) {
    IndexSearch& search = context_.search;
    search.begin(wanted_);
    context_.recipients.clear();
    context_.fields.show(request, router_.body_bytes_max_, router_.decompresses_);
    if (!router_.by_key_.empty()) {
      for_each_key(request, [&](std::string_view key) {
        if (const auto* bound = router_.by_key_.find(key)) search.find_unconditional(*bound, *this);
      });
    }
    if (context_.keys_only) return;
    const std::uint64_t spent_before = context_.fields.budget().spent();
    search.find(rules, context_.fields, *this);
    if (context_.fields.budget().spent() >= SlowRuleRecord::kWorkMin) [[unlikely]]
      note_slow_rules(request, spent_before);
    if (!context_.unread_rules.empty()) [[unlikely]]
      forget_outranked();
    if (context_.fields.budget().exceeded()) context_.recipients.clear();
  }

 private:
  // The work of earlier exchanges counts, but only one of them is named for it.
  [[gnu::cold]] void note_slow_rules(const RouteRequest& request, std::uint64_t spent_before) {
    const config::rule::WorkBudget& budget = context_.fields.budget();
    const bool is_own = spent_before < SlowRuleRecord::kWorkMin ||
                        budget.spent() - spent_before >= SlowRuleRecord::kWorkMin;
    if (is_own && router_.counters_ && !request.probe && !budget.exceeded())
      router_.counters_->slow_rules.note(budget.spent());
  }

  bool visit(const IndexEntry& entry, bool is_certain) override {
    const auto& recipient = static_cast<const Recipient&>(entry);
    if (recipient.ordinal == left_out_ || (!is_certain && !evaluate(recipient))) return false;
    if (wanted_ != Wanted::kAll) context_.recipients.clear();
    context_.recipients.push_back(&recipient);
    return true;
  }

  bool evaluate(const Recipient& recipient) {
    const auto [holds, problem] = apply_rule(*recipient.rule, context_.fields);
    if (problem != ReadProblem::kNone) [[unlikely]]
      note_unread(&recipient, problem);
    return holds;
  }

  void visit_unread(const IndexEntry& entry, bool is_certain, ReadProblem problem) override {
    const auto& recipient = static_cast<const Recipient&>(entry);
    if (is_certain) return note_unread(&recipient, problem);
    evaluate(recipient);
  }

  void skip_unread(ReadProblem problem) override { note_unread(nullptr, problem); }

  [[gnu::cold]] void note_unread(const Recipient* recipient, ReadProblem problem) {
    constexpr std::size_t kNamedMax = 20;
    std::vector<UnreadRule>& all = context_.unread_rules;
    std::size_t named = 0;
    bool has_unnamed = false;
    for (auto at = all.rbegin(); at != all.rend() && is_own(*at); ++at) {
      if (at->recipient == nullptr) {
        has_unnamed = true;
      } else if (recipient != nullptr && at->recipient->destination == recipient->destination) {
        if (router_.prefers(*recipient, *at->recipient)) *at = {at->exchange, recipient, problem};
        return;
      } else {
        ++named;
      }
    }
    if (named == kNamedMax) recipient = nullptr;
    if (recipient != nullptr || !has_unnamed)
      all.push_back({router_.name_.view(), recipient, problem});
  }

  // A binding misses nothing if x-conflict would have chosen another one anyway.
  [[gnu::cold]] void forget_outranked() {
    if (context_.recipients.empty() || (wanted_ == Wanted::kAll && !router_.shares_)) return;
    const Recipient& best = *std::ranges::max(context_.recipients, {}, &Recipient::priority);
    std::erase_if(context_.unread_rules, [&](const UnreadRule& it) {
      return is_own(it) && it.recipient != nullptr && router_.prefers(best, *it.recipient) &&
             router_.outranks(best, *it.recipient);
    });
  }

  bool is_own(const UnreadRule& rule) const {
    return rule.exchange.data() == router_.name_.view().data();
  }

  void note_work(const IndexEntry& entry, std::uint64_t work) override {
    context_.costly_steps.push_back({work, static_cast<const Recipient*>(&entry),
                                     router_.name_.view(), router_.counters_.get()});
  }

  const ContentMatcher& router_;
  MatchContext& context_;
  const Wanted wanted_;
  const std::optional<std::int64_t> left_out_;
};

std::unique_ptr<Matcher> ContentMatcher::clone() const {
  return std::make_unique<ContentMatcher>(*this);
}

void ContentMatcher::configure(const ExchangeSpec& spec) {
  name_ = SharedString(spec.name);
  wanted_ = Wanted::kAll;
  if (spec.router.conflict == config::Conflict::kFirst) wanted_ = Wanted::kFirst;
  if (spec.router.conflict == config::Conflict::kLast ||
      spec.router.conflict == config::Conflict::kLatest)
    wanted_ = Wanted::kLast;
  shares_ = spec.router.conflict == config::Conflict::kShare;
  set_reading(spec.router);
  counters_ = spec.counters;
  if (counters_ && !statistics_) statistics_ = std::make_shared<RuleStatistics>();
}

void ContentMatcher::add(const BoundKey& binding) {
  const auto recipient = std::make_shared<Recipient>(binding);
  if (statistics_) recipient->matches = statistics_->counter_for(binding.ordinal);
  if (!recipient->rule) {
    const SharedString& key = binding.routing_key;
    by_key_.insert(key.view(), [&] { return key; }).value->add(recipient, {{.decides = true}});
    return;
  }
  if (rules_.add_rule(recipient, *recipient->rule)) recipient->rule.reset();
}

void ContentMatcher::remove(const BoundKey& binding) {
  const Recipient recipient(binding);
  if (recipient.rule) return rules_.remove_rule(binding.id, *recipient.rule);
  config::rule::RuleIndex& bound = *by_key_.edit(binding.routing_key.view());
  bound.remove(binding.id, {{.decides = true}});
  if (bound.empty()) by_key_.erase(binding.routing_key.view());
}

const ContentMatcher* ContentMatcher::find(const RouteSnapshot& routes, std::string_view exchange) {
  const Exchange* found = routes.tables().find_exchange(exchange);
  return found == nullptr ? nullptr : dynamic_cast<const ContentMatcher*>(found->matcher.get());
}

bool ContentMatcher::outranks(const Recipient& best, const Recipient& other) const {
  return shares_ ? other.priority < best.priority : wanted_ != Wanted::kAll && &other != &best;
}

void ContentMatcher::take_turn(bool is_probe, std::vector<const Recipient*>* all) {
  const auto turn_of = [](const Recipient* one) {
    return one->turn.load(std::memory_order_relaxed);
  };
  const Recipient* chosen = std::ranges::min(*all, {}, [&](const Recipient* one) {
    return std::tuple(~one->priority, turn_of(one), one->ordinal);
  });
  if (!is_probe)
    chosen->turn.store(turn_of(std::ranges::max(*all, {}, turn_of)) + 1, std::memory_order_relaxed);
  all->assign(1, chosen);
}

void ContentMatcher::match_rules(const config::rule::RuleIndex& rules, const RouteRequest& request,
                                 MatchContext& context) const {
  Search(*this, context, Wanted::kAll).run(request, rules);
  for (const Recipient* recipient : context.recipients) context.found.add(recipient->destination);
}

bool ContentMatcher::prefers(const Recipient& one, const Recipient& other) const {
  return one.ranks().beats(other.ranks(), wanted_);
}

// x-conflict chooses among the recipients of each key, because every key must get the message.
void ContentMatcher::match_each_key(const RouteRequest& request, MatchContext& context) const {
  RouteRequest alone = request;
  alone.extra_keys = {};
  match(alone, context);
  context.keys_only = true;
  for (const std::string_view key : request.extra_keys) {
    if (key == request.routing_key) continue;
    alone.routing_key = key;
    Search(*this, context, wanted_).run(alone);
    if (shares_ && !context.recipients.empty()) take_turn(request.probe, &context.recipients);
    for (const Recipient* recipient : context.recipients) context.found.add(recipient->destination);
  }
}

void ContentMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (request.require_all && !request.extra_keys.empty() && (shares_ || wanted_ != Wanted::kAll))
    return match_each_key(request, context);
  Search(*this, context, wanted_).run(request);
  if (shares_ && !context.recipients.empty()) take_turn(request.probe, &context.recipients);
  for (const Recipient* recipient : context.recipients) context.found.add(recipient->destination);
  if (!counters_ || request.probe) return;
  if (context.fields.body_problem() == ReadProblem::kTooLarge) ++counters_->bodies_too_large;
  if (context.fields.budget().exceeded()) return;
  statistics_->count_message(!context.recipients.empty(), context.search.evaluations());
  for (const Recipient* recipient : context.recipients) {
    if (recipient->matches) recipient->matches->increment();
  }
}

std::vector<const Recipient*> ContentMatcher::find_all(const RouteRequest& request,
                                                       std::int64_t left_out,
                                                       MatchContext& context) const {
  Search(*this, context, Wanted::kAll, left_out).run(request);
  return context.recipients;
}

RuleCost ContentMatcher::cost(const RouteRequest* request) const {
  struct Unindexed final : IndexSearch::Visitor {
    bool visit(const IndexEntry& entry, bool is_certain) override {
      if (!is_certain) all.push_back(static_cast<const Recipient*>(&entry));
      return false;
    }
    std::vector<const Recipient*> all;
  } unindexed;
  MatchContext context;
  context.search.find_unconditional(rules_, unindexed);
  RuleCost cost;
  cost.unindexed_count = unindexed.all.size();
  std::vector<const Recipient*> oldest(std::min(cost.unindexed_count, RuleCost::kListedMax));
  std::partial_sort_copy(unindexed.all.begin(), unindexed.all.end(), oldest.begin(), oldest.end(),
                         [](const auto* a, const auto* b) { return a->ordinal < b->ordinal; });
  for (const Recipient* one : oldest) cost.unindexed.push_back(one->to_binding(name_.view()));
  if (request == nullptr) return cost;
  Search(*this, context, wanted_).run(*request);
  cost.evaluations = static_cast<double>(context.search.evaluations());
  return cost;
}

void ContentMatcher::note_unroutable() const {
  if (counters_) ++counters_->without_recipient;
}

const TypeDefinition kRouterType{
    [](const ExchangeSpec& spec) -> std::unique_ptr<Matcher> {
      return std::make_unique<ContentMatcher>(spec);
    },
    [](const Binding& binding) {
      config::RouterBinding ignored;
      return config::read_router_binding(protocol::FieldTable(binding.arguments), &ignored);
    },
};

}  // namespace leveret::exchange
