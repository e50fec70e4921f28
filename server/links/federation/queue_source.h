#pragma once

#include "server/links/federation/link_inputs.h"
#include "server/links/federation/link_plan.h"
#include "server/links/federation/received_from.h"
#include "server/links/transfer/link_source.h"

namespace leveret::server {

// The upstream end of a queue link. It consumes only while the local queue has demand, and with a
// lower priority than the upstream's own consumers. It never gives a message back.
class QueueLinkSource final : public LinkSource {
 public:
  // All arguments must outlive this object.
  QueueLinkSource(const LinkContext& context, ShovelProgress& progress, const LinkPlan& plan,
                  const LinkInputs& inputs)
      : LinkSource(context, progress), plan_(plan), inputs_(inputs) {}

  void prepare(AmqpClient& client, const Url& uri) override;
  LinkTime advance(AmqpClient& client, bool may_consume) override;
  bool is_running() const override { return is_running_; }
  bool withholds_acks() const override { return is_consuming() && cancel_at_ != LinkTime::max(); }

 private:
  bool accept(ShovelMessage& message, bool redelivered) override;

  const LinkPlan& plan_;
  const LinkInputs& inputs_;
  // Of the current connection.
  QueueHop hop_;
  bool keeps_exchange_ = false;
  bool has_queue_ = false;
  bool is_running_ = false;
  LinkTime cancel_at_ = LinkTime::max();  // the maximum while there is demand
};

}  // namespace leveret::server
