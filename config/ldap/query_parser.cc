#include <cstddef>
#include <stdexcept>
#include <utility>

#include "config/ldap/query.h"
#include "config/model/pattern.h"
#include "config/rabbitmq/erlang_term.h"
#include "protocol/base/words.h"
#include "protocol/utf8.h"

namespace leveret::config {
namespace {

class LdapQueryParser {
 public:
  explicit LdapQueryParser(const std::string& group_base) : group_base_(group_base) {}

  // A query whose result is true or false.
  LdapQuery condition(const ErlangTerm& term) const {
    const std::string form = form_of(term);
    const std::size_t arguments = term.items.size() - 1;
    if (form == "constant" && arguments == 1 && term.items[1].is_atom("true")) return {Kind::kTrue};
    if (form == "constant" && arguments == 1 && term.items[1].is_atom("false"))
      return {Kind::kFalse};
    if (form == "exists" && arguments == 1) return lookup(term, LdapLookup::Kind::kExists);
    if (form == "in_group" && (arguments == 1 || arguments == 2))
      return lookup(term, LdapLookup::Kind::kMember);
    if (form == "in_group_nested" && arguments >= 1 && arguments <= 3) return nested(term);
    if (form == "not" && arguments == 1) return {Kind::kNot, {condition(term.items[1])}};
    if (form == "equals" && arguments == 2)
      return {Kind::kEquals, {texts(term.items[1]), texts(term.items[2])}};
    if (form == "match" && arguments == 2) return match(term);
    if (arguments == 1 && term.items[1].kind == ErlangTerm::Kind::kList) {
      if (form == "and" || form == "or" || form == "for") return combination(form, term.items[1]);
    }
    refuse(term,
           "constant, exists, in_group, in_group_nested, for, 'and', 'or', 'not', equals or match, "
           "with the arguments that RabbitMQ documents");
  }

  [[noreturn]] static void refuse(const ErlangTerm& term, const std::string& expected) {
    constexpr std::size_t kShownMax = 80;
    std::string shown;
    for (const std::string& word : split_words(term.source, " \t\r\n"))
      shown.append(shown.empty() ? "" : " ").append(word);
    if (shown.size() > kShownMax)
      shown = shown.substr(0, protocol::utf8_cut(shown, kShownMax)) + "...";
    throw std::invalid_argument("has the unsupported query " + shown + "; expected " + expected);
  }

 private:
  using Kind = LdapQuery::Kind;

  static std::string form_of(const ErlangTerm& term) {
    const bool has_form = term.kind == ErlangTerm::Kind::kTuple && !term.items.empty() &&
                          term.items.front().kind == ErlangTerm::Kind::kAtom;
    return has_form ? term.items.front().text : "";
  }

  static LdapTemplate pattern(const ErlangTerm& term) {
    if (!term.is_text()) refuse(term, "a text in double quotes");
    return LdapTemplate(term.text);
  }

  static LdapQuery lookup(const ErlangTerm& term, LdapLookup::Kind kind) {
    LdapQuery query{Kind::kLookup, {}, pattern(term.items[1]), {kind}};
    if (kind != LdapLookup::Kind::kExists) query.lookup.attribute = "member";
    if (term.items.size() < 3) return query;
    if (!term.items[2].is_text() || !is_ldap_attribute(term.items[2].text))
      refuse(term, "the name of an attribute in double quotes");
    query.lookup.attribute = term.items[2].text;
    return query;
  }

  LdapQuery nested(const ErlangTerm& term) const {
    constexpr auto kDirect =
        std::to_array<std::string_view>({"singlelevel", "single_level", "onelevel", "one_level"});
    if (group_base_.empty())
      refuse(term, "group_base, or auth_ldap.group_lookup_base in rabbitmq.conf, to be set");
    const bool is_direct = term.items.size() == 4 && !term.items[3].is_atom("subtree");
    if (is_direct && !has_word(kDirect, term.items[3].text))
      refuse(term, "the scope subtree or single_level");
    LdapQuery query =
        lookup(term, is_direct ? LdapLookup::Kind::kNestedDirect : LdapLookup::Kind::kNested);
    query.lookup.dn = group_base_;
    return query;
  }

  // A query whose result is any number of texts.
  static LdapQuery texts(const ErlangTerm& term) {
    if (term.kind == ErlangTerm::Kind::kString) return {Kind::kString, {}, pattern(term)};
    if (form_of(term) == "string" && term.items.size() == 2)
      return {Kind::kString, {}, pattern(term.items[1])};
    if (form_of(term) == "attribute" && term.items.size() == 3)
      return lookup(term, LdapLookup::Kind::kAttribute);
    refuse(term, R"({string, "TEXT"} or {attribute, "DN", "NAME"})");
  }

  static LdapQuery match(const ErlangTerm& term) {
    LdapQuery query{Kind::kMatch, {texts(term.items[1]), texts(term.items[2])}};
    const LdapQuery& regex = query.parts.back();
    if (regex.kind != Kind::kString) return query;
    LdapVariables examples("x");
    for (const LdapVariable variable : regex.text.variables()) examples.set(variable, "x");
    std::string error;
    if (!Pattern::compile(regex.text.fill(examples, LdapTemplate::Use::kRegex).value_or(""),
                          &error))
      refuse(term.items[2], "a regular expression, but found " + error);
    return query;
  }

  LdapQuery combination(const std::string& form, const ErlangTerm& list) const {
    LdapQuery query{form == "and" ? Kind::kAnd : form == "or" ? Kind::kOr : Kind::kFor};
    for (const ErlangTerm& item : list.items)
      query.parts.push_back(query.kind == Kind::kFor ? case_of(item) : condition(item));
    return query;
  }

  LdapQuery case_of(const ErlangTerm& term) const {
    const auto variable = find_ldap_variable(form_of(term));
    if (!variable || term.items.size() != 3)
      refuse(term, "{VARIABLE, VALUE, QUERY}, such as {permission, read, {constant, true}}");
    // In RabbitMQ a value of another type never matches, so a guess could allow more than it did.
    const ErlangTerm& value = term.items[1];
    const auto is_one_of = [&value](std::initializer_list<std::string_view> atoms) {
      return value.kind == ErlangTerm::Kind::kAtom && has_word(atoms, value.text);
    };
    if (variable == LdapVariable::kPermission) {
      if (!is_one_of({"configure", "write", "read"})) refuse(term, "configure, write or read");
    } else if (variable == LdapVariable::kResource) {
      if (!is_one_of({"queue", "exchange", "topic"})) refuse(term, "queue, exchange or topic");
    } else if (value.kind != ErlangTerm::Kind::kBinary) {
      refuse(term, R"(a value that is written <<"TEXT">>)");
    }
    return {Kind::kCase, {condition(term.items[2])}, {}, {}, *variable, value.text};
  }

  const std::string& group_base_;
};

}  // namespace

LdapQuery parse_ldap_query(std::string_view text, const std::string& group_base) {
  return LdapQueryParser(group_base).condition(parse_erlang_term(text));
}

std::vector<LdapTagQuery> parse_ldap_tag_queries(std::string_view text,
                                                 const std::string& group_base) {
  constexpr const char* kExpected = "a list such as [{administrator, QUERY}, {management, QUERY}]";
  const ErlangTerm list = parse_erlang_term(text);
  if (list.kind != ErlangTerm::Kind::kList) LdapQueryParser::refuse(list, kExpected);
  std::vector<LdapTagQuery> queries;
  for (const ErlangTerm& item : list.items) {
    if (!item.is_pair()) LdapQueryParser::refuse(item, kExpected);
    queries.push_back({item.items[0].text, LdapQueryParser(group_base).condition(item.items[1])});
  }
  return queries;
}

}  // namespace leveret::config
