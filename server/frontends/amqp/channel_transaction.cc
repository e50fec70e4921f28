#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/methods.h"
#include "server/core/clients/delivery_settlement.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/session.h"

// Transactions: what a channel collects until tx.commit.
namespace leveret::server {

void Channel::rollback() {
  session_.loop().assert_home();
  publisher_.discard();
  std::vector<UnackedDeliveries::Entry> entries;
  for (PendingSettle& pending : tx_settles_) {
    entries.insert(entries.end(), pending.entries.begin(), pending.entries.end());
  }
  tx_settles_.clear();
  unacked_.put_back(std::move(entries));
  if (ack_timeouts_) watch_acks();
}

void Channel::commit() {
  session_.loop().assert_home();
  commit_refused_ = false;
  if (publisher_.uncommitted() > 0) {
    for (const PendingSettle& pending : tx_settles_)
      release_deduplication_values(session_.loop(), pending.kind, pending.entries);
  }
  commit_outcomes_ = publisher_.commit(&commit_refused_);
  std::set<std::uint16_t> settled_on;
  for (PendingSettle& pending : std::exchange(tx_settles_, {})) {
    note_settled(pending.entries);
    std::set<std::uint16_t> loops;
    for (const auto& entry : pending.entries) loops.insert(entry.queue.loop);
    settled_on.merge(loops);
    apply_settle(pending.kind, pending.entries);
  }
  // The settlements must be durable, too.
  for (std::uint16_t index : settled_on) {
    ++commit_outcomes_;
    confirm_settlements(session_.loop(), index, {address(), 1, true, 0});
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
