#pragma once

#include <string>

#include "config/rule/value.h"
#include "exchange/content/message_fields.h"
#include "queue/message/message.h"
#include "server/core/gather/gather_options.h"

namespace leveret::server {

// The value by which x-gather-best compares a reply. The default stands for a reply without a
// usable value.
struct ReplyScore {
  config::rule::Value number;  // NULL if the value is not a number
  std::string text;            // the value if it is other text, such as a date
};

// `fields` is working memory that the caller keeps between calls. Text that spells a number counts
// as that number. The body of a reply is examined up to the size that is a router's default.
ReplyScore score_reply(const GatherRanking& ranking, const queue::Message& reply,
                       exchange::MessageFields& fields);

// Whether `a` is strictly better than `b`. For both min() and max(), a number is better than text,
// and text is better than no value.
bool is_better_score(const GatherRanking& ranking, const ReplyScore& a, const ReplyScore& b);

}  // namespace leveret::server
