#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "server/core/clients/outcome_queue.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {

class Session;

// What the publisher links of one session share: the way into the broker, and the outcomes that the
// client waits for. Outcomes leave in any order. It is owned by its session, and used on that loop.
class SessionPublisher {
 public:
  explicit SessionPublisher(Session& session);

  IncomingPublish& incoming() { return incoming_; }
  // These two are the steps of IncomingPublish::submit() for an unsettled delivery.
  std::uint64_t number(std::uint32_t handle, std::uint32_t delivery_id,
                       const RoutedPublish& publish);
  void on_submitted(const Submitted& result);
  // Calls then(accepted) at once or later, unless the session is gone by then.
  void commit(Commit work, Callback<bool> then);
  void on_outcome(const PublishedMail& mail) {
    mail.publish_seq > kCommitSeqs ? end_commit(mail.publish_seq, mail.accepted)
                                   : settle(mail.publish_seq, mail.accepted);
  }
  // Consecutive deliveries with the same outcome share a frame, which waits for this call.
  void write_outcomes();

  std::uint64_t unconfirmed() const { return unconfirmed_; }
  std::uint64_t unconfirmed_of(std::uint32_t handle) const;

 private:
  using Kind = wire::DeliveryState::Kind;
  // Commits have numbers above this, and messages below.
  static constexpr std::uint64_t kCommitSeqs = std::uint64_t{1} << 63;
  struct Pending {
    std::uint32_t handle = 0;
    std::uint32_t delivery_id = 0;
    std::optional<QueueId> only_queue = {};
    Kind outcome = Kind::kAccepted;
  };
  struct Range {
    std::uint32_t first = 0;
    std::uint32_t count = 0;
    Kind outcome = Kind::kAccepted;
  };

  void settle(std::uint64_t seq, bool accepted, bool is_returned = false);
  void conclude(const Pending& delivery);
  void end_commit(std::uint64_t seq, bool accepted);
  void reject(std::uint32_t delivery_id, const PublishRefusal& refusal);

  Session& session_;
  IncomingPublish incoming_;
  OutcomeQueue<Pending> pending_;
  std::uint64_t last_seq_ = 0;
  std::uint64_t unconfirmed_ = 0;
  Range range_;
  std::map<std::uint64_t, Callback<bool>> commits_;
  std::uint64_t last_commit_ = kCommitSeqs;
};

}  // namespace leveret::server::amqp10
