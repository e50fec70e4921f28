#include "server/frontends/amqp10/source_filters.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <optional>
#include <utility>

#include "config/rule/dialects.h"
#include "config/rule/parser.h"
#include "exchange/content/amqp10_fields.h"
#include "protocol/amqp10/writer.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"
#include "protocol/field_table.h"
#include "protocol/utf8.h"

namespace leveret::server::amqp10 {
namespace filtering {
namespace {

using config::rule::Dialect;
using protocol::ReplyCode;
using protocol::amqp10::Descriptor;
using protocol::amqp10::Entry;
using protocol::amqp10::Value;

constexpr std::size_t kFiltersMax = 16;
constexpr std::size_t kFieldsMax = 16;
constexpr std::string_view kStreamPrefix = "rabbitmq:stream-";

// Cuts a client's text for an error or the API.
std::string shown(std::string_view text) {
  constexpr std::size_t kShownMax = 255;
  if (!protocol::valid_utf8(text)) return "?";
  return std::string(text.substr(0, protocol::utf8_cut(text, kShownMax)));
}

// Older clients of RabbitMQ send stream filters without a descriptor.
std::string_view type_of(const Entry& filter) {
  if (!filter.value.is_described()) return filter.key.text().value_or("");
  return filter.value.descriptor_value().text().value_or(name_of(filter.value.descriptor()));
}

std::string with_doubled(std::string_view text, std::string_view characters) {
  std::string result;
  for (const char c : text) result.append(characters.find(c) == std::string_view::npos ? 1 : 2, c);
  return result;
}

std::string text_literal(std::string_view text) {
  if (!protocol::valid_utf8(text)) return "0x" + encode_hex(text);
  return fmt::format("'{}'", with_doubled(text, "'"));
}

// Nothing equals NULL, which stands for the values that cannot be compared.
std::string literal_of(const Value& value) {
  using Kind = config::rule::Value::Kind;
  if (const auto number = value.unsigned_integer()) return std::to_string(*number);
  const config::rule::Value plain = exchange::rule_value_of(value);
  if (plain.kind == Kind::kText) return text_literal(plain.text);
  if (plain.kind == Kind::kBoolean) return plain.integer != 0 ? "TRUE" : "FALSE";
  if (plain.kind == Kind::kInteger) return std::to_string(plain.integer);
  if (plain.kind != Kind::kReal) return "NULL";
  if (std::isinf(plain.real)) return plain.real > 0 ? "2 * 1e308" : "-2 * 1e308";
  return fmt::format("{:#.17g}", plain.real);
}

// Returns what follows the field in its condition, or nothing for an unknown modifier.
std::optional<std::string> test_for(const Value& wanted) {
  const std::string_view text = wanted.string().value_or("");
  if (!text.starts_with('&')) return "= " + literal_of(wanted);
  if (text.starts_with("&&")) return "= " + text_literal(text.substr(1));
  const bool is_prefix = text.starts_with("&p:");
  if (!is_prefix && !text.starts_with("&s:")) return std::nullopt;
  std::string pattern = is_prefix ? "" : "%";
  for (const char c : text.substr(3)) {
    if (c == '%' || c == '_' || c == '!') pattern += '!';
    pattern += c;
  }
  if (is_prefix) pattern += '%';
  return "LIKE " + text_literal(pattern) + " ESCAPE '!'";
}

// The next three functions return what is wrong with the filter, or an empty text.

std::string read_field_filter(const Value& fields, bool of_application, std::string* sql) {
  if (fields.entries().empty() || fields.entries().size() > kFieldsMax)
    return fmt::format("expected a map of 1 to {} fields", kFieldsMax);
  for (const auto& [key, wanted] : fields.entries()) {
    if (!key.text()) return "expected strings or symbols as keys";
    const auto test = test_for(wanted);
    if (!test) return "a string that begins with & must begin with &p:, &s: or &&";
    if (!sql->empty()) *sql += " AND ";
    std::string name(*key.text());
    if (of_application) {
      name = fmt::format("[{}]", with_doubled(name, "[]"));
      *sql +=
          wanted.is_null() ? fmt::format("EXISTS({})", name) : fmt::format("{} {}", name, *test);
      continue;
    }
    std::ranges::replace(name, '-', '_');
    if (!has_word(config::rule::kAmqpPropertyNames, name))
      return fmt::format("there is no property '{}'", shown(*key.text()));
    if (wanted.is_null()) return fmt::format("expected a value for '{}'", *key.text());
    *sql += fmt::format("p.{} {}", name, *test);
  }
  return {};
}

std::string read_condition(const Value& filter, std::string* condition) {
  const Descriptor type = filter.descriptor();
  if (type != Descriptor::kSqlFilter && type != Descriptor::kSelectorFilter)
    return read_field_filter(filter.inner(), type != Descriptor::kPropertiesFilter, condition);
  if (!filter.inner().text()) return "expected a string";
  *condition = *filter.inner().text();
  if (type == Descriptor::kSelectorFilter || config::rule::is_within_sql_limits(*condition))
    return {};
  return fmt::format("expected at most {} characters and {} tokens",
                     config::rule::kSqlCharactersMax, config::rule::kSqlTokensMax);
}

std::string check_rule(Dialect dialect, std::string_view condition) {
  std::string problem;
  config::rule::parse(std::string(prefix_of(dialect)).append(condition), &problem);
  return problem;
}

class FilterSetReader {
 public:
  SourceFilters read(const Value& filter_set) {
    if (filter_set.entries().size() > kFiltersMax)
      return {invalid("the filter set", fmt::format("expected at most {} filters", kFiltersMax))};
    const auto map = accepted_.begin_map();
    for (const Entry& filter : filter_set.entries()) {
      if (filter.value.is_null()) continue;
      if (auto error = add(filter)) return {std::move(error)};
    }
    accepted_.end(map);
    if (!condition_.empty()) {
      if (const std::string problem = check_rule(dialect_, condition_); !problem.empty())
        return {invalid("the filter set", problem)};
      result_.rule = std::string(prefix_of(dialect_)) + condition_;
    }
    result_.stream_arguments = arguments_.take();
    return std::move(result_);
  }

 private:
  static std::string label(const Entry& filter) {
    return fmt::format("filter '{}'", shown(filter.key.text().value_or("")));
  }

  static ErrorResult invalid(std::string_view what, std::string_view problem) {
    return make_error(ReplyCode::kSyntaxError, fmt::format("{} is invalid: {}", what, problem));
  }

  ErrorResult accept(const Entry& filter, std::string value) {
    accepted_.value(filter.key);
    if (!filter.value.is_described()) accepted_.described(type_of(filter));
    accepted_.value(filter.value);
    result_.details.push_back(
        {shown(filter.key.text().value_or("")), shown(type_of(filter)), std::move(value)});
    return std::nullopt;
  }

  ErrorResult add(const Entry& filter) {
    const Descriptor descriptor = filter.value.descriptor();
    if (descriptor == Descriptor::kSelectorFilter) return add_condition(filter, Dialect::kJms);
    if (descriptor == Descriptor::kSqlFilter || descriptor == Descriptor::kPropertiesFilter ||
        descriptor == Descriptor::kApplicationPropertiesFilter)
      return add_condition(filter, Dialect::kAmqpSql);
    const std::string_view type = type_of(filter);
    if (has_word(stream_types_, type)) return invalid(label(filter), "its type is used twice");
    stream_types_.push_back(type);
    if (type == "rabbitmq:stream-offset-spec") return add_offset(filter);
    if (type == "rabbitmq:stream-filter") return add_filter_values(filter);
    if (type == "rabbitmq:stream-match-unfiltered") return add_match_unfiltered(filter);
    return make_error(ReplyCode::kNotImplemented,
                      fmt::format("{} of type '{}' is not supported", label(filter), shown(type)));
  }

  ErrorResult add_condition(const Entry& filter, Dialect dialect) {
    std::string condition;
    std::string problem = read_condition(filter.value, &condition);
    // In JMS, an empty selector selects everything.
    if (problem.empty() && dialect == Dialect::kJms && condition.empty()) return accept(filter, "");
    if (problem.empty()) problem = check_rule(dialect, condition);
    if (!problem.empty()) {
      result_.left_out = invalid(label(filter), problem);
      return dialect == Dialect::kJms ? result_.left_out : std::nullopt;
    }
    if (!condition_.empty() && dialect != dialect_) {
      return make_error(ReplyCode::kNotImplemented,
                        "a JMS selector cannot be combined with an SQL or property filter");
    }
    dialect_ = dialect;
    condition_ =
        condition_.empty() ? condition : fmt::format("({}) AND ({})", condition_, condition);
    return accept(filter, condition);
  }

  ErrorResult add_offset(const Entry& filter) {
    constexpr std::string_view kArgument = "x-stream-offset";
    const Value start = filter.value.inner();
    if (const auto word = start.text()) {
      arguments_.string(kArgument, shown(*word));
      return accept(filter, shown(*word));
    }
    if (const auto ms = start.timestamp()) {
      // RabbitMQ also rounds down to whole seconds.
      arguments_.timestamp(kArgument,
                           static_cast<std::uint64_t>(std::max<std::int64_t>(*ms, 0) / 1000));
    } else if (const auto offset = start.unsigned_integer()) {
      arguments_.int64(kArgument,
                       static_cast<std::int64_t>(std::min<std::uint64_t>(*offset, INT64_MAX)));
    } else {
      return invalid(label(filter), "expected a string, a timestamp, or an offset from 0 on");
    }
    return accept(filter, literal_of(start));
  }

  ErrorResult add_filter_values(const Entry& filter) {
    std::string array;
    std::string listed;
    for (const Value& value : filter.value.inner().multiple()) {
      if (!value.text()) return invalid(label(filter), "expected a string or a list of strings");
      protocol::append_array_string(array, *value.text());
      listed.append(listed.empty() ? "" : ", ").append(*value.text());
    }
    arguments_.array("x-stream-filter", array);
    return accept(filter, shown(listed));
  }

  ErrorResult add_match_unfiltered(const Entry& filter) {
    const auto matches = filter.value.inner().boolean();
    if (!matches) return invalid(label(filter), "expected a boolean");
    arguments_.boolean("x-stream-match-unfiltered", *matches);
    return accept(filter, *matches ? "true" : "false");
  }

  SourceFilters result_;
  protocol::amqp10::Writer accepted_{result_.accepted};
  protocol::FieldTableBuilder arguments_;
  std::vector<std::string_view> stream_types_;
  Dialect dialect_ = Dialect::kNative;
  std::string condition_;
};

}  // namespace
}  // namespace filtering

SourceFilters read_source_filters(const protocol::amqp10::Value& filter_set) {
  return filter_set.is_null() ? SourceFilters() : filtering::FilterSetReader().read(filter_set);
}

bool has_stream_filter(const protocol::amqp10::Value& filter_set) {
  for (const auto& filter : filter_set.entries()) {
    if (!filter.value.is_null() && filtering::type_of(filter).starts_with(filtering::kStreamPrefix))
      return true;
  }
  return false;
}

std::string filter_set_of_rule(std::string_view rule) {
  using config::rule::Dialect;
  using protocol::amqp10::Descriptor;
  const Dialect dialect = config::rule::take_dialect(&rule);
  std::string encoded;
  if (dialect == Dialect::kNative) return encoded;
  protocol::amqp10::Writer writer(encoded);
  const auto map = writer.begin_map();
  if (dialect == Dialect::kJms) {
    writer.symbol("jms-selector").described(Descriptor::kSelectorFilter);
  } else {
    writer.symbol("sql-filter").described(Descriptor::kSqlFilter);
  }
  writer.string(rule).end(map);
  return encoded;
}

}  // namespace leveret::server::amqp10
