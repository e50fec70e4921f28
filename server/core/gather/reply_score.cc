#include "server/core/gather/reply_score.h"

#include <cstdint>

#include "config/model/router_settings.h"
#include "config/rule/text_functions.h"
#include "queue/message/message_view.h"

namespace leveret::server {

ReplyScore score_reply(const GatherRanking& ranking, const queue::Message& reply,
                       exchange::MessageFields& fields) {
  const exchange::RouteRequest request{.exchange = reply.exchange(),
                                       .routing_key = reply.routing_key(),
                                       .headers = headers_of(reply),
                                       .properties = reply.properties(),
                                       .body = reply.body()};
  fields.forget();
  fields.show(request);
  const config::rule::Value value = fields.get(*ranking.field);
  if (value.is_number()) return {value, {}};
  const config::rule::Value number = config::rule::number_in(value.text);
  return number.is_number() ? ReplyScore{number, {}} : ReplyScore{{}, std::string(value.text)};
}

bool is_better_score(const GatherRanking& ranking, const ReplyScore& a, const ReplyScore& b) {
  if (a.number.is_number() != b.number.is_number()) return a.number.is_number();
  if (a.text.empty() != b.text.empty()) return b.text.empty();
  const std::partial_ordering order = a.number.is_number()
                                          ? config::rule::compare(a.number, b.number)
                                          : std::partial_ordering(a.text <=> b.text);
  return ranking.prefers_highest ? std::is_gt(order) : std::is_lt(order);
}

}  // namespace leveret::server
