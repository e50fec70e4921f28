#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "exchange/route_snapshot.h"
#include "exchange/router.h"
#include "queue/message/message.h"
#include "server/core/queues/inspection/exchange_tallies.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

class Tail;
struct VhostObservers;

// One vhost as a loop sees it. A holder may keep it beyond the vhost's removal.
struct VhostView {
  std::string name;
  exchange::RouteSnapshotRef routes;
  std::shared_ptr<ExchangeTallies> tallies = std::make_shared<ExchangeTallies>();
  std::shared_ptr<VhostObservers> observers = {};  // null without tracing and tails
};

// The part of a loop that has the routes of all vhosts as the control loop last published them.
//
// Home loop: the one given.
class LoopRoutes {
 public:
  // `node`: the broker's name, for trace messages.
  explicit LoopRoutes(Loop& loop, std::string node = "") : loop_(loop), node_(std::move(node)) {
    loop.at(Step::kShrink, [this] { router_.shrink(); });
  }

  const std::string& node() const { return node_; }
  std::size_t vhost_count() const { return vhosts_.size(); }
  // Null: there is no such vhost.
  std::shared_ptr<const VhostView> find(std::string_view name) const;
  // Null routes remove the vhost.
  void install(const std::string& vhost, exchange::RouteSnapshotRef routes);
  // A new tail misses the messages of cached routes until the next install().
  void set_tails(const std::string& vhost, const std::vector<std::shared_ptr<Tail>>& tails);
  void on_removed(std::function<void(const VhostView&)> call) { on_removed_ = std::move(call); }
  // Gets a copy of a message that the rules of an exchange have left out, soon after they changed.
  using SampleTaker = std::function<void(const std::string& vhost, const std::string& exchange,
                                         const queue::MessageRef&)>;
  void on_sample(SampleTaker call) { on_sample_ = std::move(call); }
  // Call it after router() has routed the request, and a filter has left it out.
  void offer_sample(const VhostView& vhost, const exchange::RouteRequest& request);

  // Returns, by vhost, what was counted at exchanges since the last call.
  std::map<std::string, ExchangeTallies::Flows> take_flows();

  // For route_message(), which every message goes through.
  exchange::Router& router() { return router_; }
  // Working memory for a route, reused by every publish.
  std::vector<QueueId>& scratch() { return scratch_; }

 private:
  Loop& loop_;
  std::map<std::string, std::shared_ptr<VhostView>, std::less<>> vhosts_;
  std::function<void(const VhostView&)> on_removed_;
  SampleTaker on_sample_;
  MonotonicMs samples_paid_until_ = 0;
  exchange::Router router_;
  std::vector<QueueId> scratch_;
  const std::string node_;
};

inline LoopRoutes& routes_of(const Loop& loop) {
  return loop.part<LoopRoutes>();
}

}  // namespace leveret::server
