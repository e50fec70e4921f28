#include "server/core/queues/publish/deduplicated_publish.h"

#include <algorithm>

#include "exchange/types/deduplication_claims.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/joint_publish.h"

namespace leveret::server {
namespace {

void answer_like_originals(Loop& loop, const PublishedMail& confirm,
                           const std::shared_ptr<exchange::DeduplicationClaims>& claims) {
  queues_of(loop).duplicate_confirms().after_originals([&loop, confirm, claims] {
    PublishedMail answer = confirm;
    answer.accepted = claims->originals_accepted();
    journal_of(loop).send_when_durable(answer);
  });
}

}  // namespace

Published publish_deduplicated(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                               const queue::MessageRef& message, const std::vector<QueueId>& queues,
                               const exchange::RouteTables* routes,
                               const std::shared_ptr<exchange::DeduplicationClaims>& claims,
                               bool waits_for_room) {
  if (store_of(loop).failed()) {
    claims->decide(false);
    return {.refused = true};
  }
  const auto is_remote = [&loop](const QueueId& id) { return id.loop != loop.index(); };
  const auto exists = [&loop](const QueueId& id) { return queues_of(loop).find(id) != nullptr; };
  Published published;
  if (claims->claims().empty() || queues.empty()) {
    claims->decide(false);
    const auto publish = waits_for_room ? publish_or_wait : publish_to_queues;
    published = publish(loop, from, seq, message, queues, routes);
  } else if (waits_for_room || claims->has_key_queue() ||
             std::any_of(queues.begin(), queues.end(), is_remote)) {
    published = {.bytes_under_way =
                     publish_jointly(loop, {from, seq, message, claims, waits_for_room}, queues),
                 .outcomes = seq == 0 ? 0U : 1U};
  } else {
    const bool has_queue = std::any_of(queues.begin(), queues.end(), exists);
    published = publish_to_queues(loop, from, seq, message, queues, routes);
    claims->decide(has_queue && !published.refused);
  }
  if (claims->is_duplicate() && seq != 0) {
    answer_like_originals(loop, {from, seq, true, 0}, claims);
    ++published.outcomes;
  }
  return published;
}

}  // namespace leveret::server
