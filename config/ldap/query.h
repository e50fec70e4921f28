#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "config/ldap/names.h"

// The queries of RabbitMQ's LDAP back end. They are evaluated on facts that were read from the
// directory before, so nothing here waits.

namespace leveret::config {

// One thing to read from the directory about a user.
struct LdapLookup {
  // These numbers are stored.
  enum class Kind : std::uint8_t {
    kGroups,        // the user's groups, as the settings define them
    kMember,        // whether `attribute` of the entry `dn` names the user
    kNested,        // the groups below `dn` that contain the user, also through other groups
    kNestedDirect,  // the same, with only the children of `dn`
    kExists,
    kAttribute,
  };

  Kind kind = Kind::kGroups;
  std::string dn = {};
  std::string attribute = {};

  auto operator<=>(const LdapLookup&) const = default;
};

struct LdapFact {
  std::vector<std::string> values = {};  // sorted; DNs of groups are normalized
  bool is_complete = true;               // false: the search has failed, or was cut off

  bool operator==(const LdapFact&) const = default;
};

using LdapFacts = std::map<LdapLookup, LdapFact>;

struct LdapQuery {
  enum class Kind : std::uint8_t {
    kTrue,
    kFalse,
    kLookup,  // with LdapLookup::Kind::kAttribute, it gives texts
    kString,
    kNot,
    kAnd,
    kOr,
    kEquals,
    kMatch,
    kFor,
    kCase,  // a part of kFor
  };

  Kind kind = Kind::kFalse;
  std::vector<LdapQuery> parts = {};
  LdapTemplate text = {};  // the DN of kLookup, or the text of kString
  LdapLookup lookup = {};  // its DN is set only for nested groups
  // A kCase applies if the variable has this value.
  LdapVariable variable = LdapVariable::kUsername;
  std::string value = {};
};

struct LdapTagQuery {
  std::string tag;
  LdapQuery query;
};

// Both throw std::invalid_argument with advice. `group_base` is where nested groups are searched.
LdapQuery parse_ldap_query(std::string_view text, const std::string& group_base);
std::vector<LdapTagQuery> parse_ldap_tag_queries(std::string_view text,
                                                 const std::string& group_base);

// Only kTrue allows. The last three stay as they are under 'not'.
enum class LdapResult : std::uint8_t {
  kFalse,
  kTrue,
  kFailed,
  kLacksVariable,
  kLacksFact,  // the result may change when the facts are complete
};

LdapResult evaluate_ldap_query(const LdapQuery& query, const LdapVariables& values,
                               const LdapFacts& facts);
// Adds the lookups that the query may need and whose variables have values.
void collect_ldap_lookups(const LdapQuery& query, const LdapVariables& values,
                          std::set<LdapLookup>* lookups);

}  // namespace leveret::config
