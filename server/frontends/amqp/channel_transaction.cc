#include <utility>

#include "config/model/refusals.h"
#include "protocol/methods.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/session.h"

// Transactions: what a channel collects until tx.commit.
namespace leveret::server {

void Channel::rollback() {
  session_.loop().assert_home();
  publisher_.discard();
  consumers_.rollback();
}

void Channel::commit() {
  session_.loop().assert_home();
  if (publisher_.transaction().pauses_for_deletion([this] { commit(); })) return;
  commit_refused_ = false;
  const Published published = publisher_.commit();
  commit_refused_ |= published.refused;
  commit_outcomes_ += published.outcomes;
  // The journal has the messages of this loop before the settlements, so they can share a sync.
  if (published.bytes_under_way == 0) commit_settlements();
  continue_commit();
}

void Channel::commit_settlements() {
  for (const auto& pending : consumers_.deferred()) note_settled(pending.entries);
  // An outcome that comes during the call must not end the commit.
  const std::int64_t earlier = std::exchange(commit_outcomes_, 0);
  const std::uint32_t added = consumers_.commit(1);
  commit_outcomes_ += earlier + added;
  update_global_pause();
}

void Channel::on_published(const PublishedMail& mail) {
  session_.loop().assert_home();
  if (publisher_.mode() != Publisher::Mode::kTransaction)
    return publisher_.settle_publish(mail.publish_seq, mail.accepted);
  commit_refused_ |= !mail.accepted;
  if (--commit_outcomes_ == 0) continue_commit();
}

void Channel::continue_commit() {
  if (commit_outcomes_ == 0 && !consumers_.deferred().empty()) commit_settlements();
  if (commit_outcomes_ > 0) return session_.hold_input(Pause::kOutcomes);
  if (commit_refused_) {
    fail(config::precondition_error("partial tx completion"));
  } else {
    reply(protocol::TxCommitOk{});
  }
  session_.release_input(Pause::kOutcomes);
}

}  // namespace leveret::server
