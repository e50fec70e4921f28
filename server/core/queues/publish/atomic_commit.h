#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "exchange/types/deduplication_claims.h"
#include "queue/amendment.h"
#include "queue/store/records/message_record.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {

// Publishes and settlements that take effect together: a transaction, or a message with
// x-require-all.
struct Commit {
  struct Publish {
    queue::MessageRef message;
    boost::container::small_vector<QueueId, 1> queues;
    std::shared_ptr<exchange::DeduplicationClaims> claims = {};
  };
  struct Settlement : SettleMail {
    std::shared_ptr<const queue::Amendment> amendment = {};
  };

  ChannelAddress from;
  std::uint64_t seq = 0;  // 0: nobody waits for the outcome
  std::vector<Publish> publishes;
  std::vector<Settlement> settlements;
  // The acks among the settlements whose messages are stored.
  std::vector<queue::store::QueueSeq> stored_acks;
  // The disk space to claim for the messages. Acks alone claim none, so a full disk takes them.
  std::uint64_t disk_bytes = 0;
  // Set to true on the client's loop if that claim is refused. May be null.
  std::shared_ptr<bool> lacks_disk;
  // These run before the outcome is sent. After a refusal, the deliveries are still unacked.
  std::vector<std::function<void(Loop&, bool accepted)>> on_decided;
  // Runs when later publishes of this loop can no longer overtake these. May be empty.
  Task on_ordered;
};

// Runs a commit to its end, even if its client leaves. The steps are:
//
//   1. It claims disk space, and the queues reserve room. If either fails, nothing takes effect.
//   2. The queues take the messages, but do not deliver the stored ones.
//   3. One loop writes all messages and acks as one chain of records, and waits for the sync.
//   4. The queues deliver the messages and apply the settlements.
//
// Rejections and requeues are not part of the chain, so a crash can undo them alone. The outcome
// waits until they are durable, too. It is either in the result, or comes later as one
// PublishedMail.
//
// REQUIRES: messages with claims were routed in the task that calls this.
Published commit_atomically(Loop& loop, Commit commit);

}  // namespace leveret::server
