#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include <boost/asio/steady_timer.hpp>

#include "server/routers/control_request.h"
#include "server/vhosts/control.h"

namespace leveret::server {

// What x-router exchanges need beyond their bindings: a control queue with its reader,
// announcements, subscriptions and their end, and a word in the log about what they count.
//
// Home loop: control.
class Control::Routers {
 public:
  explicit Routers(Control& control);

  // For a router that is about to be declared: declares its control queue if that is missing, or
  // says why it cannot have that queue.
  ErrorResult provide_control_queue(Vhost& vhost, const std::string& exchange,
                                    const config::RouterSettings& settings);
  // An exchange of any type has come, gone or changed.
  void note_changed(const Vhost& vhost, const exchange::ExchangeSpec& spec);
  void note_queue_gone(const QueueId& id);
  // Before the changes of a turn are stored: acts on what was noted.
  void finish_turn();

  // Does what the messages from that queue ask for, in one transaction (subscriptions.cc).
  void follow(const RouterName& name, const QueueId& control_queue, ControlRequests requests,
              const ControlAnswer& answer);

 private:
  // A router as it was last seen.
  struct Known {
    // They also tell it from an earlier router of that name.
    std::shared_ptr<exchange::RouterCounters> counters;
    config::RouterSettings settings;
    std::optional<QueueId> control_queue;  // that has its reader
    std::string trouble;                   // why it has none, as the log was told
    std::array<std::uint64_t, 3> logged_counts{};
    MonotonicMs log_again_at = 0;
  };

  // Null: it is gone.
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

  Control& control_;
  std::map<RouterName, Known> known_;
  std::set<RouterName> changed_;
  std::map<QueueId, RouterName> readers_;
  boost::asio::steady_timer timer_;
  bool ticking_ = false;
};

}  // namespace leveret::server
