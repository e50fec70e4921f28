#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/core/auth/identity.h"
#include "server/core/gather/gather_table.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

// The part of a loop that runs the gathers which its clients have started. It passes replies to the
// GatherTable of the right loop, runs the timeouts, and delivers the answers. A gather does not
// depend on the connection that started it, which may move to another loop or end.
//
// Home loop: the one given, which also needs Users, LoopConnections and the parts of core/queues.
class LoopGathers {
 public:
  LoopGathers(Loop& loop, std::shared_ptr<GatherUsage> usage);

  void set_limits(const GatherLimits& limits) { table_.set_limits(limits); }
  GatherCounts counts() const { return table_.counts(); }

  // For GatherRequest::requester. The result is valid on this loop only.
  std::shared_ptr<GatherRequester> make_requester(const std::string& vhost, const Identity& user,
                                                  std::string_view reply_to) const;
  GatherAddress new_address() { return {loop_.index(), tokens_.next()}; }
  // See GatherTable::reserve().
  GatherPtr reserve(GatherRequest&& request) {
    return table_.reserve(std::move(request), routes_of(loop_).vhost_count());
  }
  // To be called just before the request is given to its queues. Without a queue, the gather is
  // discarded.
  void open(GatherPtr gather, std::size_t queues);
  bool is_open(const GatherToken& token, std::string_view vhost) const {
    return table_.is_open(token, vhost);
  }

  // Takes a message for the default exchange if its routing key is the address of a gather on any
  // loop. It also does so if that gather has ended, because a responder that publishes with
  // `mandatory` must not get an error for being slower than the others.
  bool take_reply(const std::string& vhost, const queue::MessageRef& reply);

 private:
  struct Requester;

  void add_reply(const GatherToken& token, std::string_view vhost, const queue::MessageRef& reply);
  void send_reply(const GatherAddress& to, const std::string& vhost,
                  const queue::MessageRef& reply);
  void deliver(const GatherAnswer& answer);
  void drop_answer(const std::string& vhost);
  void deliver_directly(const ChannelAddress& to, const std::string& vhost,
                        const queue::MessageRef& answer);
  void deliver_to_queue(const QueueId& queue, const std::string& vhost,
                        const queue::MessageRef& answer);
  bool may_answer(Requester& requester) const;
  bool is_gone(Requester& requester) const;
  void expire();
  void drop_abandoned();

  Loop& loop_;
  GatherTable table_;
  GatherTokens tokens_;
  // Both are empty once the loop has stopped.
  std::optional<DeadlineTimer> expiry_timer_;
  std::optional<DeadlineTimer> abandonment_timer_;
};

inline LoopGathers& gathers_of(const Loop& loop) {
  return loop.part<LoopGathers>();
}

}  // namespace leveret::server
