#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "config/refusals.h"
#include "protocol/methods.h"
#include "server/amqp/channel.h"
#include "server/amqp/methods/reply.h"
#include "server/amqp/session.h"
#include "server/queues/dead_letter.h"

// Transactions: what a channel collects until tx.commit.
namespace leveret::server {

namespace {

// Whether all of these queues are gone. One of another loop is taken to be there.
bool none_left(Loop& loop, const std::vector<QueueId>& queues) {
  return !queues.empty() && std::none_of(queues.begin(), queues.end(), [&](const QueueId& id) {
    return id.loop != loop.index() || loop.find_queue(id) != nullptr;
  });
}

}  // namespace

// Its messages cannot go to the disk. At the watermark the publisher would be blocked before its
// commit, and everybody else with it, for good.
bool Channel::charge_transaction(const queue::Message& message, std::size_t queues) {
  if (tx_publishes_.empty()) tx_bytes_ = 0;
  tx_bytes_ += queue::memory_of(message) + queues * sizeof(queue::Entry);
  const std::uint64_t most = session_.settings().memory.delivery_budget;
  if (tx_bytes_ <= most || tx_publishes_.empty()) return true;
  fail(config::precondition_error("transaction takes more than " + std::to_string(most >> 20) +
                                  " MiB of memory; commit more often, or raise memory_watermark"));
  return false;
}

void Channel::note_missing(std::vector<std::string>* names) const {
  const exchange::RouteSnapshot& routes = *session_.vhost()->routes;
  const auto note = [&](const std::string& key) {
    if (!routes.find_queue(key)) names->push_back(key);
  };
  note(incoming_.routing_key);
  for (const std::string& key : incoming_.extra_keys) note(key);
  std::sort(names->begin(), names->end());
  names->erase(std::unique(names->begin(), names->end()), names->end());
}

// A message is routed when it is published, to names of queues. Which queues have them counts when
// it is committed, as in RabbitMQ.
void Channel::find_queues_again(std::vector<PendingPublish>* publishes) const {
  const exchange::RouteSnapshot& now = *session_.vhost()->routes;
  std::map<std::uint64_t, exchange::RouteSnapshot::Replaced> replaced;  // by version
  for (PendingPublish& pending : *publishes) {
    const std::uint64_t version = pending.routes->version();
    if (version == now.version()) continue;
    const auto [since, fresh] = replaced.try_emplace(version);
    if (fresh) since->second = now.replaced_since(*pending.routes);
    std::erase_if(pending.queues, [&replaced = since->second](QueueId& queue) {
      const auto at = replaced.find(queue);
      if (at == replaced.end()) return false;
      if (at->second) queue = *at->second;
      return !at->second;
    });
    for (const std::string& name : pending.missing) {
      if (const auto queue = now.find_queue(name)) pending.queues.push_back(*queue);
    }
  }
}

void Channel::rollback() {
  tx_publishes_.clear();
  std::vector<UnackedDeliveries::Entry> entries;
  for (PendingSettle& pending : tx_settles_) {
    entries.insert(entries.end(), pending.entries.begin(), pending.entries.end());
  }
  tx_settles_.clear();
  unacked_.put_back(std::move(entries));
  if (ack_timeouts_) watch_acks();
}

void Channel::commit() {
  commit_refused_ = false;
  commit_outcomes_ = 0;
  std::set<std::uint16_t> settled_on;
  std::vector<PendingPublish> publishes = std::exchange(tx_publishes_, {});
  find_queues_again(&publishes);
  for (PendingPublish& pending : publishes) {
    const bool unroutable =
        pending.queues.empty() ? !pending.replied : none_left(session_.loop(), pending.queues);
    if (pending.mandatory && unroutable) return_unroutable(pending.message);
    remember(pending.histories, pending.message, pending.routes->version());
    commit_outcomes_ += publish_to(pending.message, 1, pending.queues, &commit_refused_);
  }
  for (PendingSettle& pending : std::exchange(tx_settles_, {})) {
    note_settled(pending.entries);
    std::set<std::uint16_t> loops;
    for (const auto& entry : pending.entries) loops.insert(entry.queue.loop);
    settled_on.merge(loops);
    apply_settle(pending.kind, pending.entries);
  }
  // The settlements must be durable, too.
  const auto tell = [settled = PublishedMail{address(), 1, true, 0}](Loop& home) {
    home.dead_letters().when_moved([&home, settled] {
      if (!home.store().waits()) return home.send_when_durable(settled);
      // Some are only said when a dead letter is durable, which was waited for before this.
      home.store().when_durable([&home, settled](bool) { home.send_when_durable(settled); });
    });
  };
  for (std::uint16_t index : settled_on) {
    ++commit_outcomes_;
    if (index == session_.loop().index()) {
      tell(session_.loop());
    } else {
      session_.loop().send(index, Task(tell));
    }
  }
  update_global_pause();
  if (commit_outcomes_ == 0) {
    finish_commit();
  } else {
    session_.hold_input();
  }
}

void Channel::finish_commit() {
  if (commit_refused_) {
    fail(config::precondition_error("partial tx completion"));
  } else {
    reply(protocol::TxCommitOk{});
  }
  session_.release_input();
}

}  // namespace leveret::server
