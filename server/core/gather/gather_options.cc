#include "server/core/gather/gather_options.h"

#include <cmath>
#include <utility>

#include "config/model/refusals.h"
#include "config/rule/lexer.h"
#include "config/rule/parser.h"
#include "protocol/base/words.h"
#include "protocol/utf8.h"

namespace leveret::server {
namespace {

// Some clients can send a number only as text, or only as a floating-point number.
std::optional<std::int64_t> gather_number(const protocol::FieldValue& value, std::int64_t most) {
  std::optional<std::int64_t> number = value.integer();
  if (const auto text = value.string()) {
    number = whole_number<std::int64_t>(*text);
  } else if (!number) {
    const double real = value.number().value_or(0);
    if (real >= 1 && real <= static_cast<double>(most) && std::trunc(real) == real)
      number = static_cast<std::int64_t>(real);
  }
  return number && *number >= 1 && *number <= most ? number : std::nullopt;
}

// Client libraries fail on a reply text that is not UTF-8.
std::string shown_in_gather_error(std::string_view text) {
  constexpr std::size_t kShownMax = 40;
  text = text.substr(0, protocol::utf8_cut(text, kShownMax));
  return protocol::valid_utf8(text) ? "'" + std::string(text) + "'" : "(not UTF-8)";
}

protocol::AmqpError bad_gather_value(std::string_view header, const protocol::FieldValue& value,
                                     const std::string& expected) {
  const std::string shown = value.string() || value.number()
                                ? shown_in_gather_error(value.to_text())
                                : "of type " + std::string(value.type_name());
  return config::precondition_error("invalid value " + shown + " in header '" +
                                    std::string(header) + "': expected " + expected);
}

// Returns null if the text is neither min(FIELD) nor max(FIELD).
std::shared_ptr<const GatherRanking> parse_gather_ranking(std::string_view text) {
  namespace rule = config::rule;
  if (text.size() > kGatherBestBytesMax || !protocol::valid_utf8(text)) return nullptr;
  std::string_view rest = text;
  const rule::Token function = rule::take_token(&rest);
  if (!function.is("MIN") && !function.is("MAX")) return nullptr;
  if (!rule::take_token(&rest).is("(")) return nullptr;
  const char* begin = rest.data();
  rule::Token token = rule::take_token(&rest);
  for (; !token.is(")"); token = rule::take_token(&rest)) {
    if (token.kind == rule::Token::Kind::kEnd) return nullptr;
  }
  if (rule::take_token(&rest).kind != rule::Token::Kind::kEnd) return nullptr;
  auto field = rule::parse_field(std::string_view(begin, token.text.data()));
  if (!field) return nullptr;
  return std::make_shared<const GatherRanking>(
      GatherRanking{std::string(text), function.is("MAX"), std::move(field)});
}

struct GatherHeaderValues {
  std::optional<protocol::FieldValue> mode;
  std::optional<protocol::FieldValue> timeout;
  std::optional<protocol::FieldValue> best;
};

std::optional<protocol::AmqpError> find_gather_headers(protocol::FieldTable headers,
                                                       GatherHeaderValues* found) {
  for (const auto& [name, value] : headers) {
    if (!name.starts_with(kGatherHeader)) continue;
    if (name == kGatherHeader) {
      if (!found->mode) found->mode = value;
    } else if (name == kGatherTimeoutHeader) {
      if (!found->timeout) found->timeout = value;
    } else if (name == kGatherBestHeader) {
      if (!found->best) found->best = value;
    } else if (name != kGatherExpectedHeader && name != kGatherReceivedHeader &&
               name != kGatherCompleteHeader) {
      return config::precondition_error(
          "unknown header " + shown_in_gather_error(name) +
          ": a gather has the headers x-gather, x-gather-timeout and x-gather-best");
    }
  }
  if (found->mode) return std::nullopt;
  return config::precondition_error(
      "the headers 'x-gather-timeout' and 'x-gather-best' need the header 'x-gather'; set it to "
      "'all', for example");
}

}  // namespace

std::optional<protocol::AmqpError> read_gather_options(protocol::FieldTable headers,
                                                       GatherOptions* options) {
  GatherHeaderValues found;
  if (auto error = find_gather_headers(headers, &found)) return error;
  GatherOptions result;
  if (found.mode->string() == "first") {
    result.first = true;
    result.replies = 1;
  } else if (found.mode->string() != "all") {
    const auto replies = gather_number(*found.mode, kGatherRepliesMax);
    if (!replies) {
      return bad_gather_value(
          kGatherHeader, *found.mode,
          "'all', 'first' or a number of replies from 1 to " + std::to_string(kGatherRepliesMax));
    }
    result.replies = static_cast<std::uint32_t>(*replies);
  }
  if (found.timeout) {
    const auto timeout_ms = gather_number(*found.timeout, kGatherTimeoutMaxMs);
    if (!timeout_ms) {
      return bad_gather_value(kGatherTimeoutHeader, *found.timeout,
                              "milliseconds from 1 to " + std::to_string(kGatherTimeoutMaxMs));
    }
    result.timeout_ms = *timeout_ms;
  }
  if (found.best) {
    if (result.first) {
      return config::precondition_error(
          "header 'x-gather-best' needs several replies to compare; set 'x-gather' to 'all' or a "
          "number instead of 'first'");
    }
    const std::string_view text = found.best->string().value_or("");
    const bool is_known = options->ranking != nullptr && options->ranking->text == text;
    result.ranking = is_known ? options->ranking : parse_gather_ranking(text);
    if (result.ranking == nullptr) {
      return bad_gather_value(kGatherBestHeader, *found.best,
                              "min(FIELD) or max(FIELD), such as min(body.rate), of at most " +
                                  std::to_string(kGatherBestBytesMax) + " bytes");
    }
  }
  *options = std::move(result);
  return std::nullopt;
}

void append_without_gather_headers(protocol::FieldTable headers, std::string* entries) {
  const char* begin = headers.bytes().data();
  for (const auto& [name, value] : headers) {
    const char* end = value.payload.data() + value.payload.size();
    if (!name.starts_with(kGatherHeader))
      entries->append(begin, static_cast<std::size_t>(end - begin));
    begin = end;
  }
}

}  // namespace leveret::server
