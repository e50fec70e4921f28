#include "server/core/queues/publishing.h"

#include <algorithm>

#include "exchange/route_tables.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/joint_publish.h"
#include "server/core/queues/paging.h"

namespace leveret::server {
namespace {

// REQUIRES: the queue has a backlog.
Lag lag_of(Loop& loop, QueueHost& host, const queue::Message& message, bool is_shared) {
  // The queues of a fan-out share a message in memory, so paging one of them frees nothing.
  if (!host.lags())
    return !is_shared && paging_of(loop).note_unconsumed(host) ? Lag::kUnconsumed : Lag::kNone;
  // One read brings few messages of this size anyway. Smaller reads would only cut them up.
  constexpr std::size_t kLargeBytes = std::size_t{32} * 1024;
  if (message.footprint() >= kLargeBytes) return Lag::kNone;
  return host.delivers(loop.now()) ? Lag::kQuick : Lag::kSlow;
}

}  // namespace

Published publish_to_queues(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                            const queue::MessageRef& message, const std::vector<QueueId>& queues,
                            const exchange::RouteTables* routes) {
  if (queues.empty()) return {};
  const std::uint32_t outcome = seq == 0 ? 0 : 1;
  const auto is_remote = [&loop](const QueueId& id) { return id.loop != loop.index(); };
  if (queues.size() > 1 && std::any_of(queues.begin(), queues.end(), is_remote) &&
      (message->persistent() || (routes != nullptr && routes->any_stores_all(queues)))) {
    return {.bytes_under_way = publish_jointly(loop, {from, seq, message}, queues),
            .outcomes = outcome};
  }
  Published published;
  bool awaits_original = false;
  queue::store::OpenRecord record(store_of(loop), message);
  for (const QueueId& id : queues) {
    if (is_remote(id)) {
      loop.send(id.loop, PublishMail{from, seq, message, id});
      published.bytes_under_way += message->footprint();
      published.outcomes += outcome;
      continue;
    }
    // A queue that is gone counts as done, as in RabbitMQ.
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr) {
      queues_of(loop).discard_for_deleted_queue();
      continue;
    }
    awaits_original |= host->has_unwritten_original();
    if (!host->publish(message)) {
      published.refused = true;
      if (seq == 0) discard_refused(*host);
    }
    if (host->has_backlog())
      published.lag = std::max(published.lag, lag_of(loop, *host, *message, queues.size() > 1));
  }
  if (!record.close() || seq == 0) return published;
  if (store_of(loop).failed()) {
    published.refused = true;
  } else {
    confirm_when_durable(loop, {from, seq, true, 0}, awaits_original);
    ++published.outcomes;
  }
  return published;
}

void confirm_when_durable(Loop& loop, const PublishedMail& mail, bool awaits_original) {
  if (awaits_original) [[unlikely]]
    return queues_of(loop).duplicate_confirms().send_after_originals(mail);
  journal_of(loop).send_when_durable(mail);
}

void publish_from_mail(Loop& home, const PublishMail& mail) {
  PublishedMail answer{mail.from, mail.publish_seq, true, mail.message->footprint()};
  if (QueueHost* host = queues_of(home).find(mail.queue)) {
    queue::store::OpenRecord record(store_of(home), mail.message);
    const bool awaits_original = host->has_unwritten_original();
    answer.accepted = host->publish(mail.message);
    if (!answer.accepted && mail.publish_seq == 0) discard_refused(*host);
    if (record.close() && mail.publish_seq != 0) {
      return confirm_when_durable(home, answer, awaits_original);
    }
  } else {
    queues_of(home).discard_for_deleted_queue();
  }
  home.send(mail.from.loop, answer);
}

}  // namespace leveret::server
