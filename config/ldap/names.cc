#include "config/ldap/names.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <stdexcept>

#include "config/ldap/ldap_settings.h"
#include "config/model/pattern.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

struct DnPart {
  std::string attribute;  // in lower case
  std::string value;      // without escapes
  char separator = ',';   // that follows it; '+' within a part with several values
};

// Takes the text up to the next separator that is not escaped.
std::optional<std::string> take_dn_value(std::string_view* text) {
  std::string value;
  while (!text->empty() && text->front() != ',' && text->front() != '+') {
    std::size_t length = 1;
    if (text->front() != '\\') {
      value += text->front();
    } else if (text->size() < 2) {
      return std::nullopt;
    } else if (const auto byte = whole_number<std::uint8_t>(text->substr(1, 2), 16);
               byte && text->size() > 2) {
      value += static_cast<char>(*byte);
      length = 3;
    } else {
      value += (*text)[1];
      length = 2;
    }
    text->remove_prefix(length);
  }
  return value;
}

// Empty if the text is not a DN.
std::vector<DnPart> split_dn(std::string_view dn) {
  std::vector<DnPart> parts;
  while (true) {
    const std::size_t equals = dn.find('=');
    if (equals == dn.npos) return {};
    std::string attribute = fold_ldap_name(dn.substr(0, equals));
    dn.remove_prefix(equals + 1);
    std::optional<std::string> value = take_dn_value(&dn);
    if (!value || !is_ldap_attribute(attribute)) return {};
    parts.push_back({std::move(attribute), std::move(*value), dn.empty() ? ',' : dn.front()});
    if (dn.empty()) return parts;
    dn.remove_prefix(1);
  }
}

std::string join_dn(const std::vector<DnPart>& parts, std::size_t first) {
  std::string dn;
  for (std::size_t i = first; i < parts.size(); ++i) {
    if (i > first) dn += parts[i - 1].separator;
    dn += parts[i].attribute + "=" + escape_dn_value(fold_ldap_name(parts[i].value));
  }
  return dn;
}

}  // namespace

std::string LdapServer::url() const {
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ldaps ? "ldaps://" : "ldap://") + (is_ipv6 ? "[" + host + "]" : host) + ":" +
         std::to_string(port);
}

std::string escape_dn_value(std::string_view value) {
  constexpr std::string_view kSpecial = "\"+,;<>\\";
  std::string escaped;
  for (std::size_t i = 0; i < value.size(); ++i) {
    const char letter = value[i];
    if (static_cast<unsigned char>(letter) < ' ') {
      escaped += "\\" + encode_hex(value.substr(i, 1));
      continue;
    }
    const bool is_outer = i == 0 || i + 1 == value.size();
    if (kSpecial.find(letter) != kSpecial.npos || (letter == ' ' && is_outer) ||
        (letter == '#' && i == 0))
      escaped += '\\';
    escaped += letter;
  }
  return escaped;
}

std::string escape_filter_value(std::string_view value) {
  constexpr std::string_view kSpecial = "*()\\";
  std::string escaped;
  for (const char& letter : value) {
    if (letter == '\0' || kSpecial.find(letter) != kSpecial.npos) {
      escaped += "\\" + encode_hex({&letter, 1});
    } else {
      escaped += letter;
    }
  }
  return escaped;
}

std::string fold_ldap_name(std::string_view name) {
  std::string folded;
  for (const std::string& word : split_words(name, " "))
    folded.append(folded.empty() ? "" : " ").append(lower_case(word));
  return folded;
}

std::optional<std::string> normalize_dn(std::string_view dn) {
  const std::vector<DnPart> parts = split_dn(dn);
  if (parts.empty()) return std::nullopt;
  return join_dn(parts, 0);
}

std::optional<std::string> first_dn_value(std::string_view dn) {
  const std::vector<DnPart> parts = split_dn(dn);
  if (parts.empty()) return std::nullopt;
  return parts.front().value;
}

std::string domain_of_dn(std::string_view dn) {
  const std::vector<DnPart> parts = split_dn(dn);
  std::size_t first = parts.size();
  while (first > 0 && parts[first - 1].attribute == "dc") --first;
  return join_dn(parts, first);
}

bool is_ldap_attribute(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char letter) {
    return (letter < 0x80 && std::isalnum(letter) != 0) || letter == '-' || letter == '.' ||
           letter == '_';
  });
}

bool is_ldap_filter(std::string_view filter) {
  int depth = 0;
  for (std::size_t i = 0; i < filter.size(); ++i) {
    if (filter[i] == '(') ++depth;
    if (filter[i] == ')') --depth;
    if (filter[i] == '\0' || (depth <= 0) != (i + 1 == filter.size())) return false;
  }
  return depth == 0 && filter.find('=') != filter.npos;
}

std::optional<LdapVariable> find_ldap_variable(std::string_view name) {
  if (name.starts_with("variable_map.")) name = split_at(name, '.').second;
  const auto* at = std::ranges::find(kLdapVariables, name);
  if (at == kLdapVariables.end()) return std::nullopt;
  return static_cast<LdapVariable>(at - kLdapVariables.begin());
}

LdapVariables::LdapVariables(const std::string& username) {
  set(LdapVariable::kUsername, username);
  if (std::ranges::count(username, '\\') != 1) return;
  const auto [domain, user] = split_at(username, '\\');
  set(LdapVariable::kAdDomain, domain);
  set(LdapVariable::kAdUser, user);
}

LdapTemplate::LdapTemplate(std::string_view text) : is_dn_(text.find('=') != text.npos) {
  constexpr std::size_t kNameMax = 64;
  while (!text.empty()) {
    const std::size_t opening = text.starts_with("${") ? 2 : text.starts_with('{') ? 1 : 0;
    const std::size_t close = opening == 0 ? text.npos : text.substr(0, kNameMax).find('}');
    const std::string_view name = close == text.npos ? "" : text.substr(opening, close - opening);
    if (const auto variable = find_ldap_variable(name)) {
      variables_.push_back(*variable);
      literals_.emplace_back();
      text.remove_prefix(close + 1);
    } else if (opening == 2) {
      std::string known;
      for (const std::string_view it : kLdapVariables)
        known.append(known.empty() ? "" : ", ").append(it);
      throw std::invalid_argument("has the unknown variable '" + std::string(name) +
                                  "'; expected one of " + known);
    } else {
      literals_.back() += text.front();
      text.remove_prefix(1);
    }
  }
}

std::optional<std::string> LdapTemplate::fill(const LdapVariables& values, Use use) const {
  std::string text = literals_.front();
  for (std::size_t i = 0; i < variables_.size(); ++i) {
    const std::optional<std::string>& value = values.get(variables_[i]);
    if (!value) return std::nullopt;
    const bool is_in_dn = use == Use::kDn && is_dn_ && variables_[i] != LdapVariable::kUserDn;
    text += use == Use::kRegex ? Pattern::quote(*value)
            : is_in_dn         ? escape_dn_value(*value)
                               : *value;
    text += literals_[i + 1];
  }
  return text;
}

std::optional<std::string> LdapTemplate::username_in(std::string_view text) const {
  if (variables_ != std::vector{LdapVariable::kUsername}) return std::nullopt;
  const std::string& before = literals_.front();
  const std::string& after = literals_.back();
  const std::string lower = lower_case(text);
  if (text.size() <= before.size() + after.size() || !lower.starts_with(lower_case(before)) ||
      !lower.ends_with(lower_case(after)))
    return std::nullopt;
  return std::string(text.substr(before.size(), text.size() - before.size() - after.size()));
}

}  // namespace leveret::config
