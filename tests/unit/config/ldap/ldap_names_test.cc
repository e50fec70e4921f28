#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>

#include "config/ldap/names.h"
#include "config/model/pattern.h"

namespace leveret::config::ldap_names_test {
namespace {

// Rich in the characters that have a meaning in a DN, a filter or a regular expression.
std::string any_name() {
  static const std::string letters = std::string("aB2c ,+=\\\"#;<>*()[].|^${}\n") + '\0';
  return *rc::gen::nonEmpty(rc::gen::container<std::string>(rc::gen::elementOf(letters)));
}

std::string filled(const char* text, const std::string& name, LdapTemplate::Use use) {
  return LdapTemplate(text).fill(LdapVariables(name), use).value_or("unfilled");
}

RC_GTEST_PROP(LdapNames, ANameStaysOneValueInADn, ()) {
  const std::string name = any_name();
  const std::string dn = filled("uid=${username},dc=org", name, LdapTemplate::Use::kDn);
  RC_ASSERT(first_dn_value(dn) == name);
  RC_ASSERT(domain_of_dn(dn) == "dc=org");
}

RC_GTEST_PROP(LdapNames, DnsAreEqualOnlyIfTheirNamesAre, ()) {
  const std::string one = any_name();
  const std::string other = *rc::gen::arbitrary<bool>() ? " " + fold_ldap_name(one) : any_name();
  const auto dn = normalize_dn("CN=" + escape_dn_value(one) + ", DC=Org");
  RC_ASSERT((dn == normalize_dn("cn=" + escape_dn_value(other) + ",dc=org")) ==
            (fold_ldap_name(one) == fold_ldap_name(other)));
  RC_ASSERT(normalize_dn(dn.value_or("")) == dn);
}

RC_GTEST_PROP(LdapNames, ANameStaysOneValueInAFilter, ()) {
  const std::string name = any_name();
  const std::string escaped = escape_filter_value(name);
  RC_ASSERT(escaped.find_first_of(std::string("*()") + '\0') == std::string::npos);
  std::string read;
  for (std::size_t i = 0; i < escaped.size(); i += escaped[i] == '\\' ? 3 : 1) {
    read += escaped[i] == '\\' ? static_cast<char>(std::stoi(escaped.substr(i + 1, 2), nullptr, 16))
                               : escaped[i];
  }
  RC_ASSERT(read == name);
}

RC_GTEST_PROP(LdapNames, ANameStaysTextInARegularExpression, ()) {
  const std::string name = any_name();
  const std::string other = any_name();
  std::string error;
  const auto pattern =
      Pattern::compile(filled("^{username}-$", name, LdapTemplate::Use::kRegex), &error);
  const auto matches = [&pattern](const std::string& text) {
    return pattern && pattern->try_match(text + "-").value_or(false);
  };
  RC_ASSERT(matches(name));
  RC_ASSERT(matches(other) == (other == name));
}

TEST(LdapNames, SomeTextsAreNoDns) {
  for (const char* text : {"", "admins", "cn=a,", "=a", "cn=a\\", "c n=a", "cn=a,,dc=org"})
    EXPECT_EQ(normalize_dn(text), std::nullopt) << text;
}

TEST(LdapNames, AWindowsNameHasTwoParts) {
  EXPECT_EQ(filled("${ad_user}@${ad_domain}", "corp\\ann", LdapTemplate::Use::kDn), "ann@corp");
  EXPECT_EQ(filled("${ad_user}@${ad_domain}", "ann", LdapTemplate::Use::kDn), "unfilled");
}

}  // namespace
}  // namespace leveret::config::ldap_names_test
