#include "exchange/content/content_matcher.h"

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
}

void ContentMatcher::add(const BoundKey& binding) {
  index_.add(std::make_shared<const Recipient>(recipient_of(binding)), binding.routing_key);
}

void ContentMatcher::remove(const BoundKey& binding) {
  index_.remove(recipient_of(binding), binding.routing_key);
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
    if (conflict_ == Conflict::kFirst || conflict_ == Conflict::kLast) {
      chosen = candidate;
    } else {
      context.found.add(candidate->destination);
    }
  };
  for (const Recipient* candidate : candidates.matching) consider(candidate, true);
  for (const Recipient* candidate : candidates.undecided) consider(candidate, false);
  if (chosen != nullptr) context.found.add(chosen->destination);
  if (context.fields.refused_body() && counters_ && !request.probe) ++counters_->bodies_too_large;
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
