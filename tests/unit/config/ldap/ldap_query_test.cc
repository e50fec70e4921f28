#include <cstddef>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <stdexcept>
#include <string>

#include "config/ldap/query.h"

namespace leveret::config::ldap_query_test {
namespace {

constexpr int kGroups = 4;
constexpr unsigned kWorlds = 1U << kGroups;

// A world is a set of memberships, one bit for each group. Bit N of `allowed_in` says whether
// the query is true in world N.
struct Model {
  std::string text;
  unsigned allowed_in = 0;
};

Model membership(int group) {
  Model model{"{in_group, \"cn=" + std::to_string(group) + "\"}"};
  for (unsigned world = 0; world < kWorlds; ++world)
    model.allowed_in |= ((world >> group) & 1U) << world;
  return model;
}

Model any_query(int depth) {
  const int form = depth == 0 ? 0 : *rc::gen::inRange(0, 5).as("form");
  if (form == 0) return membership(*rc::gen::resize(100, rc::gen::inRange(0, kGroups)));
  const Model one = any_query(depth - 1);
  if (form == 1) return {"{'not', " + one.text + "}", ~one.allowed_in};
  const Model other = any_query(depth - 1);
  const std::string both = "[" + one.text + ", " + other.text + "]}";
  if (form == 2) return {"{'and', " + both, one.allowed_in & other.allowed_in};
  if (form == 3) return {"{'or', " + both, one.allowed_in | other.allowed_in};
  return {"{for, [{permission, write, " + one.text + "}, {permission, read, " + other.text + "}]}",
          other.allowed_in};
}

// The searches for the groups in `failed` have no result.
LdapResult result_of(const std::string& text, unsigned world, unsigned failed) {
  LdapVariables values("ann");
  values.set(LdapVariable::kPermission, "read");
  const LdapQuery query = parse_ldap_query(text, "");
  std::set<LdapLookup> lookups;
  collect_ldap_lookups(query, values, &lookups);
  LdapFacts facts;
  for (const LdapLookup& lookup : lookups) {
    const unsigned bit = 1U << (lookup.dn.back() - '0');
    LdapFact& fact = facts[lookup];
    fact.is_complete = (failed & bit) == 0;
    if (fact.is_complete && (world & bit) != 0) fact.values = {lookup.dn};
  }
  return evaluate_ldap_query(query, values, facts);
}

RC_GTEST_PROP(LdapQueries, AgreeWithATruthTable, ()) {
  const Model model = any_query(3);
  for (unsigned world = 0; world < kWorlds; ++world) {
    const bool is_allowed = ((model.allowed_in >> world) & 1U) != 0;
    RC_ASSERT(result_of(model.text, world, 0) ==
              (is_allowed ? LdapResult::kTrue : LdapResult::kFalse));
  }
}

RC_GTEST_PROP(LdapQueries, AFailedSearchNeverAllowsMore, (unsigned failed)) {
  const Model model = any_query(3);
  for (unsigned world = 0; world < kWorlds; ++world) {
    if (result_of(model.text, world, failed) == LdapResult::kTrue)
      RC_ASSERT(((model.allowed_in >> world) & 1U) != 0);
  }
}

TEST(LdapQueries, AFactThatWasNotReadIsNotFalse) {
  EXPECT_EQ(evaluate_ldap_query(parse_ldap_query("{'not', {exists, \"cn=a\"}}.", ""),
                                LdapVariables("ann"), {}),
            LdapResult::kLacksFact);
}

TEST(LdapQueries, WhatIsNoConditionIsRefused) {
  constexpr std::size_t kDeep = 100'000;
  for (const std::string& text :
       {std::string(), std::string("{}"), std::string("true"), std::string("{string, \"a\"}"),
        std::string("{constant, \"true\"}"), std::string("{constant, true} {constant, false}"),
        std::string("{match, \"a\", \"(\"}"), std::string(kDeep, '{') + std::string(kDeep, '}')})
    EXPECT_THROW(parse_ldap_query(text, ""), std::invalid_argument) << text.substr(0, 40);
}

}  // namespace
}  // namespace leveret::config::ldap_query_test
