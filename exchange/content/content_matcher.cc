#include "exchange/content/content_matcher.h"

#include <algorithm>
#include <utility>

#include "exchange/match_context.h"
#include "protocol/base/assert.h"

namespace leveret::exchange {
namespace {

using config::Conflict;

Recipient recipient_of(const BoundKey& binding) {
  Recipient recipient{{},         binding.destination, binding.ordinal,
                      binding.id, binding.arguments,   binding.destination_name};
  const auto error =
      config::read_router_binding(protocol::FieldTable(binding.arguments.view()), &recipient.terms);
  LEVERET_ASSERT(!error);
  return recipient;
}

}  // namespace

std::unique_ptr<Matcher> ContentMatcher::clone() const {
  return std::make_unique<ContentMatcher>(*this);
}

void ContentMatcher::configure(const ExchangeSpec& spec) {
  name_ = SharedString(spec.name);
  conflict_ = spec.router.conflict;
  body_bytes_max_ = spec.router.body_bytes_max;
  decompresses_ = spec.router.decompresses;
  counters_ = spec.counters;
  if (counters_ && !statistics_) statistics_ = std::make_shared<RuleStatistics>();
}

void ContentMatcher::add(const BoundKey& binding) {
  Recipient recipient = recipient_of(binding);
  if (statistics_) recipient.matches = statistics_->counter_for(binding.ordinal);
  index_.add(std::make_shared<const Recipient>(std::move(recipient)), binding.routing_key);
}

void ContentMatcher::remove(const BoundKey& binding) {
  index_.remove(recipient_of(binding), binding.routing_key);
}

const ContentMatcher* ContentMatcher::find(const RouteSnapshot& routes, std::string_view exchange) {
  const Exchange* found = routes.tables().find_exchange(exchange);
  return found == nullptr ? nullptr : dynamic_cast<const ContentMatcher*>(found->matcher.get());
}

bool ContentMatcher::chooses_one() const {
  return conflict_ == Conflict::kFirst || conflict_ == Conflict::kLast;
}

bool ContentMatcher::prefers(const Recipient& one, const Recipient& other) const {
  if (conflict_ == Conflict::kLast) return one.ordinal > other.ordinal;
  if (one.terms.priority != other.terms.priority) return one.terms.priority > other.terms.priority;
  return one.ordinal < other.ordinal;
}

void ContentMatcher::match(const RouteRequest& request, MatchContext& context) const {
  RuleIndex::Candidates& candidates = context.candidates;
  candidates.clear();
  context.fields.show(request, body_bytes_max_, decompresses_);
  for_each_key(request, [&](std::string_view key) { index_.find_by_key(key, &candidates); });
  const config::rule::WorkBudget& budget = context.fields.budget();
  std::uint64_t spent = budget.spent();
  // Attributes the work since the last call to that recipient, if there is one.
  const auto attribute = [&](const Recipient* recipient) {
    const std::uint64_t work = budget.spent() - spent;
    spent += work;
    if (recipient != nullptr && work > context.costliest.work) {
      context.costliest = {work, recipient, name_.view(), counters_.get()};
    }
  };
  if (!context.keys_only) index_.find_by_rule(context.fields, &candidates);
  attribute(candidates.stopped_at);

  const Recipient* chosen = nullptr;
  const auto consider = [&](const Recipient* candidate, bool matches) {
    if (budget.exceeded() || (chosen != nullptr && !prefers(*candidate, *chosen))) return;
    if (!matches) {
      matches = holds(*candidate->terms.rule, context.fields);
      attribute(candidate);
    }
    if (!matches) return;
    if (chooses_one()) {
      chosen = candidate;
    } else {
      candidates.taken.push_back(candidate);
    }
  };
  for (const Recipient* candidate : candidates.matching) consider(candidate, true);
  for (const Recipient* candidate : candidates.undecided) consider(candidate, false);
  if (chosen != nullptr) candidates.taken.push_back(chosen);
  for (const Recipient* recipient : candidates.taken) context.found.add(recipient->destination);
  if (!counters_ || request.probe) return;
  if (context.fields.refused_body()) ++counters_->bodies_too_large;
  if (!budget.exceeded()) count_matches(candidates);
}

void ContentMatcher::count_matches(RuleIndex::Candidates& candidates) const {
  if (candidates.taken.empty()) return statistics_->unmatched_counter().increment();
  // The index finds a rule with OR once for each alternative that is true.
  const bool may_repeat = candidates.taken.size() > 1;
  candidates.seen.clear();
  for (const Recipient* recipient : candidates.taken) {
    if (may_repeat && !candidates.seen.insert(recipient)) continue;
    if (recipient->matches) recipient->matches->increment();
  }
}

std::vector<const Recipient*> ContentMatcher::find_all(const RouteRequest& request,
                                                       std::int64_t left_out,
                                                       MessageFields& message) const {
  RuleIndex::Candidates candidates;
  message.show(request, body_bytes_max_, decompresses_);
  for_each_key(request, [&](std::string_view key) { index_.find_by_key(key, &candidates); });
  index_.find_by_rule(message, &candidates);
  std::vector<const Recipient*> all = std::move(candidates.matching);
  for (const Recipient* candidate : candidates.undecided) {
    if (candidate->ordinal != left_out && holds(*candidate->terms.rule, message))
      all.push_back(candidate);
  }
  candidates.seen.clear();
  std::erase_if(all, [&](const Recipient* recipient) {
    return recipient->ordinal == left_out || !candidates.seen.insert(recipient);
  });
  return all;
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
