#pragma once

#include <cstdint>
#include <string>

#include "server/links/federation/binding_sync.h"
#include "server/links/federation/link_inputs.h"
#include "server/links/federation/link_plan.h"
#include "server/links/federation/received_from.h"
#include "server/links/transfer/link_source.h"

namespace leveret::server {

// The upstream end of an exchange link. Messages take this way on the upstream:
//
//   upstream exchange -> link exchange "QUEUE A" or "QUEUE B" -> link queue "QUEUE" -> consumer
//
// AMQP cannot list bindings. So each connection binds a new link exchange, and then deletes the
// other one with its outdated bindings. Routing has no gap, and this broker stores nothing.
class ExchangeLinkSource final : public LinkSource {
 public:
  // All arguments must outlive this object.
  ExchangeLinkSource(const LinkContext& context, ShovelProgress& progress, const LinkPlan& plan,
                     LinkInputs& inputs)
      : LinkSource(context, progress), plan_(plan), inputs_(inputs) {}

  void prepare(AmqpClient& client, const Url& uri) override;
  LinkTime advance(AmqpClient& client, bool may_consume) override;
  bool is_running() const override { return stage_ == Stage::kFollow && LinkSource::is_running(); }
  std::string problem() const override { return clash_.empty() ? sync_.refusal() : clash_; }
  bool learn_from(const std::string& failure) override;
  void finish(AmqpClient& client) override;

 private:
  // What happens next, once the upstream has answered all requests.
  enum class Stage : std::uint8_t {
    kQueue,
    kConsumers,
    kProbeA,
    kProbeB,
    kLinkExchange,
    kBind,
    kDeleteOther,
    kSwitched,
    kFollow
  };

  bool accept(ShovelMessage& message, bool redelivered) override {
    return message_hop_.record(message, redelivered);
  }
  void take_stage(AmqpClient& client);
  void declare_upstream_exchange(AmqpClient& client) const;
  void declare_link_queue(AmqpClient& client) const;
  void declare_link_exchange(AmqpClient& client);
  void unbind_link_queue(AmqpClient& client);
  void sync_bindings(AmqpClient& client, bool binds_all = false);
  void await_unused_queue(AmqpClient& client);
  void check_upstream(AmqpClient& client);
  // Describes the clash if another broker is among the queue's other consumers. Otherwise empty.
  std::string find_clash(std::uint32_t other_consumers) const;
  std::string link_exchange(bool is_b) const { return queue_ + (is_b ? " B" : " A"); }

  const LinkPlan& plan_;
  LinkInputs& inputs_;
  bool uses_fanout_ = false;  // the upstream does not know x-federation-upstream

  // Of the current connection.
  Stage stage_ = Stage::kQueue;
  std::string queue_;
  bool a_exists_ = false;  // if so, the link binds B
  bool b_exists_ = false;
  bool is_leaving_ = false;
  ExchangeHop message_hop_;
  BindingHop binding_hop_;
  BindingSync sync_;
  LinkTime retry_bindings_at_;
  LinkTime check_at_;
  std::string clash_;
};

}  // namespace leveret::server
