#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/rule/parser.h"
#include "exchange/content/rule_advice.h"
#include "exchange/content/rule_trial.h"
#include "exchange/extra_keys.h"
#include "exchange/types/delayed.h"
#include "protocol/base/words.h"
#include "protocol/properties.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/management/api/messages/messages.h"
#include "server/management/api/routing/rule_requests.h"
#include "server/management/statistics/stats_snapshot.h"
#include "server/runtime/loop/call.h"

// Checks the draft of a rule, and applies a router's rules to a sample message. Nothing changes.

namespace leveret::server {
namespace rule_checks {
namespace {

constexpr std::size_t kMatchesShown = 50;

// Owns what a RouteRequest refers to.
class SampleMessage {
 public:
  SampleMessage(const JsonFields& json, std::string_view router)
      : exchange_(json.has("exchange") ? json.name_or("exchange") : std::string(router)),
        key_(json.name_or("routing_key")),
        properties_(read_properties(json)),
        body_(read_payload(json)) {
    const protocol::FieldTable headers = protocol::decode_properties(properties_).header_table();
    for (const std::string_view header : {exchange::kCc, exchange::kBcc}) {
      if (const auto error = exchange::read_extra_keys(headers, header, &extra_keys_))
        throw std::invalid_argument(error->text);
    }
    extra_views_.assign(extra_keys_.begin(), extra_keys_.end());
    request_ = {exchange_, key_, extra_views_, headers, properties_, body_};
  }
  SampleMessage(const SampleMessage&) = delete;
  SampleMessage& operator=(const SampleMessage&) = delete;

  const exchange::RouteRequest& request() const { return request_; }

 private:
  const std::string exchange_;
  const std::string key_;
  const std::string properties_;
  const std::string body_;
  std::vector<std::string> extra_keys_;
  std::vector<std::string_view> extra_views_;
  exchange::RouteRequest request_;
};

// `error` has the form "column 7: expected a value, found the end".
void write_syntax_error(JsonWriter& out, std::string_view error) {
  const auto [place, message] = split_at(error, ':');
  out.field("column", whole_number<std::int64_t>(split_at(place, ' ').second).value_or(1))
      .field("message", message.substr(std::min<std::size_t>(1, message.size())));
}

void write_field_value(JsonWriter& out, const exchange::RuleTrial::FieldValue& field) {
  using Kind = config::rule::Value::Kind;
  const config::rule::Value& value = field.value;
  out.field("name", field.name);
  switch (value.kind) {
    case Kind::kNull:
      out.field("type", "null");
      break;
    case Kind::kBoolean:
      out.field("type", "boolean").field("value", value.integer != 0);
      break;
    case Kind::kInteger:
      out.field("type", "number").field("value", value.integer);
      break;
    case Kind::kReal:
      out.field("type", "number").field("value", value.real);
      break;
    case Kind::kText:
      out.field("type", "text").field("value", field.text);
      break;
    case Kind::kOpaque:
      out.field("type", "structure");
      break;
  }
}

void write_trial(JsonWriter& out, const exchange::RuleTrial& trial) {
  const auto& matches = trial.matches;
  const auto draft =
      std::find_if(matches.begin(), matches.end(), [](const auto& it) { return it.is_draft; });
  out.field("too_costly", trial.is_too_costly)
      .field("draft_matches", draft != matches.end())
      .field("draft_outranked", draft != matches.end() && draft->is_outranked)
      .field("match_count", matches.size());
  out.objects("matches", std::span(matches).first(std::min(matches.size(), kMatchesShown)),
              [&](const exchange::RuleTrial::Match& match) {
                write_rule_terms(out, match.binding);
                out.field("draft", match.is_draft).field("outranked", match.is_outranked);
              });
  out.objects("fields", trial.fields, [&](const auto& field) { write_field_value(out, field); });
}

exchange::RuleTrial run_trial(Call& call, const SampleMessage& sample,
                              const exchange::Binding* draft) {
  exchange::RouteSnapshotRef routes;
  call_on(call.node.loops.at(0), [&](Loop& loop) {
    if (const auto view = routes_of(loop).find(call["vhost"])) routes = view->routes;
  });
  auto trial = routes
                   ? exchange::try_rules(*routes, call.exchange("router"), sample.request(), draft)
                   : std::nullopt;
  if (!trial) throw no_router_error(call);
  return *std::move(trial);
}

}  // namespace
}  // namespace rule_checks

HttpResponse check_rule(Call& call) {
  const std::string name = call.exchange("router");
  const std::vector<ListedExchange> routers = exchange_rows(call.node, {call["vhost"], name});
  if (routers.empty() || !is_router(routers.front().spec)) throw no_router_error(call);
  const JsonFields& json = call.body();

  // A request that has only a message tests the saved rules.
  std::optional<exchange::Binding> draft;
  for (const auto& entry : json.all()) {
    if (entry.name != "message" && !draft) draft = read_rule_request(call, {"message", "replaces"});
  }
  if (draft && json.has("replaces")) draft->ordinal = ordinal_in_rule_id(json.text("replaces"));
  std::string error;
  if (json.has("rule") && !config::rule::parse(json.text("rule"), &error)) draft.reset();

  std::vector<std::string> warnings;
  std::optional<exchange::RuleTrial> trial;
  if (json.has("message")) {
    const rule_checks::SampleMessage sample(json.object("message"), name);
    trial = rule_checks::run_trial(call, sample, draft ? &*draft : nullptr);
    std::vector<exchange::Binding> drafts;
    if (draft) drafts.push_back(*draft);
    for (const auto& advice : advise_on_rules(routers.front().spec, drafts, sample.request()))
      warnings.push_back(advice.text);
  } else if (draft) {
    warnings = exchange::binding_warnings(*draft);
  }
  return call.object([&](JsonWriter& out) {
    out.field("valid", error.empty()).field("warnings", warnings);
    if (!error.empty()) out.object("error", [&] { rule_checks::write_syntax_error(out, error); });
    if (trial) out.object("sample", [&] { rule_checks::write_trial(out, *trial); });
  });
}

}  // namespace leveret::server
