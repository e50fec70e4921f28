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
  for (const auto& pending : consumers_.deferred()) note_settled(pending.entries);
  const Published published = publisher_.commit();
  if (published.outcomes > 0) return session_.hold_input(Pause::kOutcomes);
  end_commit(!published.refused);
}

void Channel::on_published(const PublishedMail& mail) {
  session_.loop().assert_home();
  if (publisher_.mode() != Publisher::Mode::kTransaction)
    return publisher_.settle_publish(mail.publish_seq, mail.accepted);
  end_commit(mail.accepted);
}

void Channel::end_commit(bool accepted) {
  if (accepted) {
    update_global_pause();
    reply(protocol::TxCommitOk{});
  } else if (publisher_.transaction().lacks_disk()) {
    fail(protocol::make_error(protocol::ReplyCode::kContentTooLarge,
                              "the transaction is larger than the free disk space; commit more "
                              "often, or free some space"));
  } else {
    // Nothing has taken effect, but clients look for RabbitMQ's words.
    fail(config::precondition_error("partial tx completion"));
  }
  session_.release_input(Pause::kOutcomes);
}

}  // namespace leveret::server
