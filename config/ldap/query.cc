#include "config/ldap/query.h"

#include <algorithm>
#include <optional>

#include "config/model/pattern.h"

namespace leveret::config {
namespace {

bool is_nested_lookup(const LdapLookup& lookup) {
  return lookup.kind == LdapLookup::Kind::kNested || lookup.kind == LdapLookup::Kind::kNestedDirect;
}

// Returns nothing if a variable has no value.
std::optional<LdapLookup> lookup_of(const LdapQuery& query, const LdapVariables& values) {
  LdapLookup lookup = query.lookup;
  if (is_nested_lookup(lookup)) return lookup;
  const auto dn = query.text.fill(values, LdapTemplate::Use::kDn);
  if (!dn) return std::nullopt;
  lookup.dn = *dn;
  return lookup;
}

class LdapEvaluation {
 public:
  LdapEvaluation(const LdapVariables& values, const LdapFacts& facts)
      : values_(values), facts_(facts) {}

  LdapResult of(const LdapQuery& query) const {
    switch (query.kind) {
      case Kind::kTrue:
        return kTrue;
      case Kind::kLookup:
        return of_lookup(query);
      case Kind::kNot: {
        const LdapResult inner = of(query.parts.front());
        return inner == kTrue ? kFalse : inner == kFalse ? kTrue : inner;
      }
      case Kind::kAnd:
        return combine(query, /*decisive=*/kFalse);
      case Kind::kOr:
        return combine(query, /*decisive=*/kTrue);
      case Kind::kEquals:
      case Kind::kMatch:
        return compare(query);
      case Kind::kFor:
        return choose(query);
      case Kind::kFalse:
      case Kind::kString:
      case Kind::kCase:
        break;
    }
    return kFalse;
  }

 private:
  using Kind = LdapQuery::Kind;
  using enum LdapResult;

  struct Texts {
    LdapResult state = kTrue;  // anything else: `values` is not known
    std::vector<std::string> values = {};
  };

  LdapResult of_lookup(const LdapQuery& query) const {
    const auto dn = query.text.fill(values_, LdapTemplate::Use::kDn);
    const auto lookup = lookup_of(query, values_);
    if (!dn || !lookup) return kLacksVariable;
    const auto at = facts_.find(*lookup);
    if (at == facts_.end()) return kLacksFact;
    const LdapFact& fact = at->second;
    if (is_nested_lookup(*lookup)) {
      const auto group = normalize_dn(*dn);
      if (!group) return kFailed;
      if (std::ranges::binary_search(fact.values, *group)) return kTrue;
    } else if (!fact.values.empty()) {
      return kTrue;
    }
    return fact.is_complete ? kFalse : kFailed;
  }

  LdapResult combine(const LdapQuery& query, LdapResult decisive) const {
    LdapResult result = decisive == kTrue ? kFalse : kTrue;
    for (const LdapQuery& part : query.parts) {
      const LdapResult one = of(part);
      if (one == decisive) return one;
      result = std::max(result, one);
    }
    return result;
  }

  LdapResult choose(const LdapQuery& query) const {
    for (const LdapQuery& part : query.parts) {
      const std::optional<std::string>& value = values_.get(part.variable);
      if (!value) return kLacksVariable;
      if (*value == part.value) return of(part.parts.front());
    }
    return kFailed;
  }

  Texts texts_of(const LdapQuery& query, LdapTemplate::Use use) const {
    if (query.kind == Kind::kString) {
      const auto text = query.text.fill(values_, use);
      return text ? Texts{kTrue, {*text}} : Texts{kLacksVariable};
    }
    const auto lookup = lookup_of(query, values_);
    if (!lookup) return {kLacksVariable};
    const auto at = facts_.find(*lookup);
    if (at == facts_.end()) return {kLacksFact};
    return {at->second.is_complete ? kTrue : kFailed, at->second.values};
  }

  static LdapResult search(const std::string& subject, const std::string& regex) {
    // A Pattern that is empty matches only the empty text.
    if (regex.empty()) return kTrue;
    std::string error;
    const auto pattern = Pattern::compile(regex, &error);
    const auto found = pattern ? pattern->try_match(subject) : std::nullopt;
    return !found ? kFailed : *found ? kTrue : kFalse;
  }

  LdapResult compare(const LdapQuery& query) const {
    using Use = LdapTemplate::Use;
    const bool is_match = query.kind == Kind::kMatch;
    const Texts left = texts_of(query.parts.front(), Use::kText);
    const Texts right = texts_of(query.parts.back(), is_match ? Use::kRegex : Use::kText);
    if (left.state != kTrue || right.state != kTrue) return std::max(left.state, right.state);
    // As in RabbitMQ, only one side can stand for any of its values.
    if (left.values.size() > 1 && right.values.size() > 1)
      return !is_match && left.values == right.values ? kTrue : kFalse;
    LdapResult result = kFalse;
    for (const std::string& one : left.values) {
      for (const std::string& other : right.values) {
        const LdapResult pair = is_match ? search(one, other) : one == other ? kTrue : kFalse;
        if (pair == kTrue) return pair;
        result = std::max(result, pair);
      }
    }
    return result;
  }

  const LdapVariables& values_;
  const LdapFacts& facts_;
};

}  // namespace

LdapResult evaluate_ldap_query(const LdapQuery& query, const LdapVariables& values,
                               const LdapFacts& facts) {
  return LdapEvaluation(values, facts).of(query);
}

void collect_ldap_lookups(const LdapQuery& query, const LdapVariables& values,
                          std::set<LdapLookup>* lookups) {
  if (query.kind == LdapQuery::Kind::kLookup) {
    if (auto lookup = lookup_of(query, values)) lookups->insert(std::move(*lookup));
  }
  for (const LdapQuery& part : query.parts) {
    const bool is_case = part.kind == LdapQuery::Kind::kCase;
    if (!is_case || values.get(part.variable).value_or(part.value) == part.value)
      collect_ldap_lookups(part, values, lookups);
  }
}

}  // namespace leveret::config
