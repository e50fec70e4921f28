#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "server/core/control/control.h"
#include "server/core/subscriptions/control_request.h"

namespace leveret::server {

// What x-router exchanges need beyond their bindings: a control queue with its reader,
// announcements, subscriptions and their end, and a word in the log about what they count.
//
// Home loop: control.
class Routers final : public ExchangeWatcher {
 public:
  explicit Routers(Control& control);

  ErrorResult prepare(Vhost& vhost, const ExchangeDeclaration& wanted) override;
  void note_changed(const Vhost& vhost, const exchange::ExchangeSpec& spec) override;
  void note_queue_gone(const QueueId& id) override;
  void finish_turn() override;

  // Does what the messages from that queue ask for, in one transaction (subscriptions.cc).
  void follow(const RouterName& name, const QueueId& control_queue, ControlRequests requests,
              const ControlAnswer& answer);

 private:
  // A router as it was last seen.
  struct Known {
    // The counters also tell the router from an earlier one of that name.
    std::shared_ptr<exchange::RouterCounters> counters;
    config::RouterSettings settings;
    std::optional<QueueId> control_queue;  // that has its reader
    std::string trouble;                   // why it has none, as the log was told
    std::array<std::uint64_t, 3> logged_counts{};
    MonotonicMs log_again_at = 0;
  };

  // Declares the control queue if it is missing, or says why the router cannot have it.
  ErrorResult provide_control_queue(Vhost& vhost, const std::string& exchange,
                                    const config::RouterSettings& settings);
  // Null: the router is gone.
  const ExchangeRecord* find(const RouterName& name);
  void review(const RouterName& name);
  std::optional<QueueId> find_control_queue(const RouterName& name, Known* known);
  void move_reader(const RouterName& name, Known* known, std::optional<QueueId> to);
  ErrorResult create_durable_queue(Vhost& vhost, const std::string& name);
  // Has tick() called at that time of the wall clock, or sooner.
  void tick_by(std::int64_t wall_ms);
  void tick();
  void log_counts(const RouterName& name, Known* known);

  // subscriptions.cc
  std::optional<Refusal> follow_one(Vhost& vhost, const exchange::ExchangeSpec& router,
                                    const ControlRequest& request);
  std::optional<Refusal> provide_recipient(Vhost& vhost, const exchange::ExchangeSpec& router,
                                           const ControlRequest& request);
  void expire_subscriptions(Vhost& vhost);

  Loop& loop_;
  Control& control_;
  std::map<RouterName, Known> known_;
  std::set<RouterName> changed_;
  std::map<QueueId, RouterName> readers_;
  std::optional<MonotonicMs> tick_at_;
};

}  // namespace leveret::server
