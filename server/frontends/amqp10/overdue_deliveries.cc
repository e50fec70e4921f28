#include "server/frontends/amqp10/overdue_deliveries.h"

#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/consumer_link.h"
#include "server/frontends/amqp10/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {

void OverdueDeliveries::requeue(const OverdueDelivery& oldest) {
  // For a client that grants credit and never settles.
  constexpr std::size_t kRememberedMax = 100'000;
  ClientConsumers& consumers = session_.consumers();
  const MonotonicMs now = session_.connection().loop().now();
  ClientConsumers::Entries first;
  consumers.unacked().take(oldest.delivery_tag, &first);
  const ConsumerKey key = oldest.consumer;
  std::vector<std::uint64_t> tags{oldest.delivery_tag};
  consumers.unacked().find_oldest([&](const ClientConsumers::Entry& entry) {
    if (static_cast<std::uint32_t>(now) - entry.delivered_at < oldest.watch.timeout_ms) return true;
    if (entry.consumer == key) tags.push_back(entry.tag);
    return false;
  });
  while (consumer_of_.size() > kRememberedMax) consumer_of_.erase(consumer_of_.begin());
  ClientConsumers::Entries others;
  for (const std::uint64_t tag : tags) {
    consumers.unacked().take(tag, &others);
    consumer_of_[tag] = key;
  }
  const bool is_new = pause(oldest, tags.back());
  // Only the oldest counts as failed. The others were probably just prefetched.
  consumers.settle(is_new ? SettleKind::kRequeueFailed : SettleKind::kRequeueUnprocessed, first);
  consumers.settle(SettleKind::kRequeueUnprocessed, others);
}

bool OverdueDeliveries::pause(const OverdueDelivery& oldest, std::uint64_t last_tag) {
  const Connection& connection = session_.connection();
  const Paused paused{last_tag, oldest.watch.timeout_ms, connection.loop().now(),
                      oldest.transaction};
  if (!paused_.insert_or_assign(oldest.consumer, paused).second) return false;
  set_paused(oldest.consumer, true);
  log_of(LogArea::kConnection)
      .warn(
          "connection {} ({}): delivery acknowledgement timed out after {} ms for consumer '{}' "
          "of queue '{}', and its overdue messages are requeued; settle sooner, grant less "
          "credit, or raise the consumer timeout",
          connection.name(), connection.client().user(), oldest.watch.timeout_ms,
          oldest.watch.consumer_tag, oldest.watch.queue);
  return true;
}

void OverdueDeliveries::on_transaction_ended(std::uint64_t transaction) {
  std::erase_if(paused_, [&](const auto& entry) {
    if (entry.second.transaction != transaction) return false;
    set_paused(entry.first, false);
    return true;
  });
}

bool OverdueDeliveries::settle(std::uint64_t first_tag, std::uint64_t last_tag) {
  const std::size_t before = consumer_of_.size();
  for (auto at = consumer_of_.lower_bound(first_tag);
       at != consumer_of_.end() && at->first <= last_tag; at = consumer_of_.erase(at)) {
    const auto paused = paused_.find(at->second);
    if (paused == paused_.end()) continue;
    paused->second.since = session_.connection().loop().now();
    if (at->first != paused->second.last_tag) continue;
    paused_.erase(paused);
    set_paused(at->second, false);
  }
  return consumer_of_.size() < before;
}

void OverdueDeliveries::on_tick() {
  std::erase_if(paused_, [this](const auto& entry) {
    if (session_.connection().loop().now() - entry.second.since < entry.second.timeout_ms)
      return false;
    set_paused(entry.first, false);
    return true;
  });
}

void OverdueDeliveries::set_paused(ConsumerKey key, bool paused) const {
  if (ConsumerLink* link = ConsumerLink::of(session_.consumers(), key)) link->set_overdue(paused);
}

}  // namespace leveret::server::amqp10
