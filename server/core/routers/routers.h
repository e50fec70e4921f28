#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/core/control/control.h"
#include "server/core/routers/control_request.h"
#include "server/core/routers/router_report.h"

namespace leveret::server {

// Manages what x-router exchanges need beyond their bindings: the control queue and its reader,
// announcements, subscriptions and their expiry, match rates, and log lines about their counters.
//
// Home loop: control.
class Routers final : public ExchangeWatcher {
 public:
  explicit Routers(Control& control);

  ErrorResult prepare(Vhost& vhost, const ExchangeDeclaration& wanted) override;
  void note_changed(const Vhost& vhost, const exchange::ExchangeSpec& spec) override;
  void note_queue_gone(const QueueId& id) override;
  void finish_turn() override;

  // Applies the requests from a control queue in one transaction. Defined in subscriptions.cc.
  void apply_requests(const RouterName& name, const QueueId& control_queue,
                      ControlRequests requests, const ControlAnswer& answer);

  // These two return nothing if there is no such router. Defined in router_report.cc.
  std::optional<RouterReport> report(const RouterName& name);
  std::optional<std::vector<ListedRule>> list_rules(const RouterName& name,
                                                    exchange::BindingCursor* cursor);

 private:
  // The state of a router at its last reconcile().
  struct RouterState {
    // The pointer also distinguishes the router from an earlier one with the same name.
    std::shared_ptr<exchange::RouterCounters> counters;
    config::RouterSettings settings;
    std::optional<QueueId> control_queue;  // the queue that its reader consumes from
    std::string last_error;                // the logged reason why it has no control queue
    std::array<std::uint64_t, 2> logged_counts{};
    MonotonicMs log_again_at = 0;
    std::shared_ptr<exchange::RuleStatistics> statistics;  // null until the first reconcile()
    // The senders of the control messages that have made bindings, by the binding's ordinal.
    std::unordered_map<std::int64_t, std::string> subscribers;
    std::deque<RefusedControlMessage> refused;  // the newest first
  };

  // Declares the control queue if it is missing, or says why the router cannot have it.
  ErrorResult ensure_control_queue(Vhost& vhost, const std::string& exchange,
                                   const config::RouterSettings& settings);
  // Returns null if the router no longer exists.
  const ExchangeRecord* find(const RouterName& name);
  void reconcile(const RouterName& name);
  std::optional<QueueId> find_control_queue(const RouterName& name, RouterState* state);
  void move_reader(const RouterName& name, RouterState* state, std::optional<QueueId> to);
  ErrorResult create_durable_queue(Vhost& vhost, const std::string& name);
  // Makes sure that tick() is called at this wall clock time or sooner.
  void schedule_tick(std::int64_t wall_ms);
  void tick();
  void log_counts(const RouterName& name, RouterState* state);

  // subscriptions.cc
  std::optional<Refusal> apply_request(Vhost& vhost, const exchange::ExchangeSpec& router,
                                       const ControlRequest& request);
  std::optional<Refusal> ensure_recipient(Vhost& vhost, const exchange::ExchangeSpec& router,
                                          const ControlRequest& request);
  void expire_subscriptions(Vhost& vhost);

  // router_report.cc
  void find_statistics(const RouterName& name, RouterState* state);
  void sample_rules(RouterState* state);
  void remember_refusal(const RouterName& name, const ControlRequest& request);

  Loop& loop_;
  Control& control_;
  std::map<RouterName, RouterState> routers_;
  std::set<RouterName> changed_;
  std::map<QueueId, RouterName> readers_;
  std::optional<MonotonicMs> tick_at_;
};

}  // namespace leveret::server
