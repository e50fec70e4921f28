#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <set>
#include <stdexcept>
#include <string>

#include "config/ldap/query.h"

namespace fuzz_ldap_query {

// Any bytes are a query or are refused. As a DN they have one normal form, and as a name they stay
// one value.
extern "C" int leveret_fuzz_ldap_query(const std::uint8_t* data, std::size_t size) {
  using namespace leveret::config;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto dn = normalize_dn(text); dn && normalize_dn(*dn) != dn) std::abort();
  if (first_dn_value("cn=" + escape_dn_value(text) + ",dc=org") != text) std::abort();
  is_ldap_filter(text);
  try {
    const LdapQuery query = parse_ldap_query(text, "dc=org");
    LdapVariables values("corp\\ann");
    values.set(LdapVariable::kPermission, "read");
    std::set<LdapLookup> lookups;
    collect_ldap_lookups(query, values, &lookups);
    LdapFacts facts;
    for (const LdapLookup& lookup : lookups) facts[lookup] = {{"cn=a"}};
    if (evaluate_ldap_query(query, values, facts) == LdapResult::kLacksFact) std::abort();
  } catch (const std::invalid_argument&) {
    return 0;
  }
  return 0;
}

}  // namespace fuzz_ldap_query
