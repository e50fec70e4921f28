#include "server/core/queues/publish/publishing.h"

#include <algorithm>
#include <array>
#include <utility>

#include "exchange/route_tables.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/joint_publish.h"
#include "server/core/queues/publish/queues_by_loop.h"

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

// Gives another loop's message to these queues of `home`, and sends one answer for all of them.
template <typename QueueIds>
void publish_and_answer(Loop& home, const queue::MessageRef& message, const QueueIds& queues,
                        PublishedMail answer) {
  bool awaits_original = false;
  queue::store::OpenRecord record(store_of(home), message);
  for (const QueueId& id : queues) {
    QueueHost* host = queues_of(home).find(id);
    if (host == nullptr) {
      queues_of(home).discard_for_deleted_queue(id, message);
      continue;
    }
    awaits_original |= host->has_unwritten_original();
    if (host->publish(message)) continue;
    answer.accepted = false;
    if (answer.publish_seq == 0) discard_refused(home, *host, message);
  }
  if (record.close() && answer.publish_seq != 0)
    return confirm_when_durable(home, answer, awaits_original);
  home.send(answer.to.loop, answer);
}

// Sends the message once to each other loop that has some of the queues.
Published send_to_each_loop(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                            const queue::MessageRef& message, const std::vector<QueueId>& queues) {
  Published published;
  for (std::vector<QueueId>& group : group_by_loop(queues, loop.loops().count())) {
    if (group.empty() || group.front().loop == loop.index()) continue;
    const std::uint16_t to = group.front().loop;
    const PublishedMail answer{from, seq, true,
                               message->footprint() + group.size() * kBytesPerPlace};
    loop.send(to, Task([message, ids = std::move(group), answer](Loop& home) {
                publish_and_answer(home, message, ids, answer);
              }));
    published.bytes_under_way += answer.bytes;
    if (seq != 0) ++published.outcomes;
  }
  return published;
}

}  // namespace

Published publish_to_queues(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                            const queue::MessageRef& message, const std::vector<QueueId>& queues,
                            const exchange::RouteTables* routes) {
  if (queues.empty()) return {};
  const std::uint32_t outcome = seq == 0 ? 0 : 1;
  const auto is_remote = [&loop](const QueueId& id) { return id.loop != loop.index(); };
  Published published;
  bool is_grouped = false;
  if (queues.size() > 1 && std::any_of(queues.begin(), queues.end(), is_remote)) {
    if (message->persistent() || (routes != nullptr && routes->any_stores_all(queues))) {
      return {.bytes_under_way = publish_jointly(loop, {from, seq, message}, queues),
              .outcomes = outcome};
    }
    // A group allocates memory and a PublishMail does not, so small groups would save nothing.
    constexpr std::size_t kGroupSizeMin = 4;
    is_grouped = queues.size() >= kGroupSizeMin * loop.loops().count();
    if (is_grouped) published = send_to_each_loop(loop, from, seq, message, queues);
  }
  bool awaits_original = false;
  queue::store::OpenRecord record(store_of(loop), message);
  for (const QueueId& id : queues) {
    if (is_remote(id)) {
      if (is_grouped) continue;
      loop.send(id.loop, PublishMail{from, seq, message, id});
      published.bytes_under_way += message->footprint();
      published.outcomes += outcome;
      continue;
    }
    // A queue that is gone counts as done, as in RabbitMQ.
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr) {
      queues_of(loop).discard_for_deleted_queue(id, message);
      continue;
    }
    awaits_original |= host->has_unwritten_original();
    if (!host->publish(message)) {
      published.refused = true;
      if (seq == 0) discard_refused(loop, *host, message);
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

Published publish_or_wait(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                          const queue::MessageRef& message, const std::vector<QueueId>& queues,
                          const exchange::RouteTables* routes) {
  const auto may_wait = [&loop](const QueueId& id) {
    if (id.loop != loop.index() || queues_of(loop).waiting_queues().holds_any_for(id)) return true;
    const QueueHost* host = queues_of(loop).find(id);
    return host != nullptr && host->settings().overflow != config::Overflow::kDropHead;
  };
  if (std::none_of(queues.begin(), queues.end(), may_wait))
    return publish_to_queues(loop, from, seq, message, queues, routes);
  const JointPublish publish{from, seq, message, nullptr, /*waits_for_room=*/true};
  return {.bytes_under_way = publish_jointly(loop, publish, queues),
          .outcomes = seq == 0 ? 0U : 1U};
}

void confirm_when_durable(Loop& loop, const PublishedMail& mail, bool awaits_original) {
  if (awaits_original) [[unlikely]]
    return queues_of(loop).duplicate_confirms().send_after_originals(mail);
  journal_of(loop).send_when_durable(mail);
}

void publish_from_mail(Loop& home, const PublishMail& mail) {
  publish_and_answer(home, mail.message, std::array{mail.queue},
                     {mail.from, mail.publish_seq, true, mail.message->footprint()});
}

}  // namespace leveret::server
