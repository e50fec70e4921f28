#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Distinguished names (RFC 4514), values in filters (RFC 4515), and patterns that produce them.

namespace leveret::config {

std::string escape_dn_value(std::string_view value);
std::string escape_filter_value(std::string_view value);

// Lower case for ASCII letters, and single spaces between words, as directories compare names.
std::string fold_ldap_name(std::string_view name);
// The same text for all spellings of a DN. Empty if the text is not a DN.
std::optional<std::string> normalize_dn(std::string_view dn);
// The value of the first part, without escapes: "Ann" for "cn=Ann,dc=org". Empty if it is not a DN.
std::optional<std::string> first_dn_value(std::string_view dn);
// The dc= parts at the end of a DN. It may be empty.
std::string domain_of_dn(std::string_view dn);

bool is_ldap_attribute(std::string_view name);
// Checks only that the parentheses of a filter are balanced and enclose all of it.
bool is_ldap_filter(std::string_view filter);

enum class LdapVariable : std::uint8_t {
  kUsername,
  kUserDn,
  kAdDomain,
  kAdUser,
  kVhost,
  kResource,
  kPermission,
  kName,
  kRoutingKey,
  kClientId,
};
inline constexpr auto kLdapVariables =
    std::to_array<std::string_view>({"username", "user_dn", "ad_domain", "ad_user", "vhost",
                                     "resource", "permission", "name", "routing_key", "client_id"});
// Also accepts the prefix "variable_map.".
std::optional<LdapVariable> find_ldap_variable(std::string_view name);

// The values of variables. A variable may have none.
class LdapVariables {
 public:
  // Also sets ad_domain and ad_user if the name has the form DOMAIN\user.
  explicit LdapVariables(const std::string& username);

  void set(LdapVariable variable, std::string_view value) {
    values_.at(static_cast<std::size_t>(variable)) = value;
  }
  const std::optional<std::string>& get(LdapVariable variable) const {
    return values_.at(static_cast<std::size_t>(variable));
  }

 private:
  std::array<std::optional<std::string>, kLdapVariables.size()> values_;
};

// A text with variables, which are written ${name} or {name}. Immutable.
class LdapTemplate {
 public:
  // Decides how the values are escaped. A text without "=" is no DN, but a name such as
  // "{username}@example.org", so kDn inserts its values unchanged.
  enum class Use : std::uint8_t { kText, kDn, kRegex };

  LdapTemplate() = default;
  // Throws std::invalid_argument for an unknown ${name}.
  explicit LdapTemplate(std::string_view text);

  // Returns nothing if a variable has no value.
  std::optional<std::string> fill(const LdapVariables& values, Use use) const;
  // The name from which fill() would make `text`, whatever the case of the rest. Returns nothing
  // unless `username` is the only variable.
  std::optional<std::string> username_in(std::string_view text) const;
  const std::vector<LdapVariable>& variables() const { return variables_; }

 private:
  std::vector<std::string> literals_{""};  // before, between and after the variables
  std::vector<LdapVariable> variables_;
  bool is_dn_ = false;
};

}  // namespace leveret::config
