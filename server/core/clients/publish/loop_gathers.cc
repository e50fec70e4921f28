#include "server/core/clients/publish/loop_gathers.h"

#include <utility>
#include <vector>

#include "server/core/auth/login.h"
#include "server/core/clients/access/access_check.h"
#include "server/core/clients/connection.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/publish/ingress.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {
namespace {

// These bound the work of one loop iteration, however many gathers are open.
constexpr int kGatherTimeoutsAtOnce = 1000;
constexpr std::size_t kGathersCheckedAtOnce = 2000;
constexpr MonotonicMs kGatherCheckIntervalMs = 200;

}  // namespace

struct LoopGathers::Requester : GatherRequester {
  std::shared_ptr<const VhostView> view;
  // Empty for a token or a user of the auth service, whose permissions only a connection knows.
  std::optional<std::string> own_user;
  // If both are empty, reply_to is the name of a queue.
  std::optional<ChannelAddress> channel;
  std::optional<GatherAddress> outer_gather;

  // The result of the last permission check, and the table that it was made with.
  bool is_allowed = true;
  std::weak_ptr<const config::AccessTable> checked_with;
  // The route to reply_to: one queue or none.
  std::vector<QueueId> queues;
  std::optional<std::uint64_t> routes_version;
};

LoopGathers::LoopGathers(Loop& loop, std::shared_ptr<GatherUsage> usage)
    : loop_(loop), table_(std::move(usage)) {
  expiry_timer_.emplace(loop, [this] { expire(); });
  abandonment_timer_.emplace(loop, [this] { drop_abandoned(); });
  loop.at(Step::kShrink, [this] { table_.shrink(); });
  // Timers must be cancelled on the loop's thread, and another thread destroys the parts.
  loop.at(Step::kCloseQueues, [this] {
    expiry_timer_.reset();
    abandonment_timer_.reset();
    table_.drop_abandoned(table_.size(), [this](GatherRequester& requester) {
      if (const auto view = routes_of(loop_).find(requester.vhost))
        discard(*view, "", {.because = "the broker stopped before a gather had its answer"});
      return true;
    });
  });
}

std::shared_ptr<GatherRequester> LoopGathers::make_requester(const std::string& vhost,
                                                             const Identity& user,
                                                             std::string_view reply_to) const {
  loop_.assert_home();
  auto requester = std::make_shared<Requester>();
  requester->vhost = vhost;
  requester->reply_to = reply_to;
  requester->view = routes_of(loop_).find(vhost);
  if (user.source == Identity::Source::kOwn) requester->own_user = user.name;
  requester->channel = parse_direct_reply_name(reply_to);
  requester->outer_gather = parse_gather_address(reply_to);
  return requester;
}

void LoopGathers::open(GatherPtr gather, std::size_t queues) {
  loop_.assert_home();
  if (queues == 0) return;
  // The loop's time is rounded down, and a timeout must not come early.
  table_.open(std::move(gather), queues, loop_.now() + 1);
  expiry_timer_->run_by(*table_.next_deadline());
  abandonment_timer_->run_by(loop_.now() + kGatherCheckIntervalMs);
}

bool LoopGathers::take_reply(const std::string& vhost, const queue::MessageRef& reply) {
  loop_.assert_home();
  const auto address = parse_gather_address(reply->routing_key());
  if (!address) return false;
  if (address->loop == loop_.index()) {
    add_reply(address->token, vhost, reply);
  } else {
    send_reply(*address, vhost, reply);
  }
  return true;
}

void LoopGathers::add_reply(const GatherToken& token, std::string_view vhost,
                            const queue::MessageRef& reply) {
  if (const auto answer = table_.add_reply(token, vhost, reply)) deliver(*answer);
}

void LoopGathers::send_reply(const GatherAddress& to, const std::string& vhost,
                             const queue::MessageRef& reply) {
  // An address from before a restart may name a loop that no longer exists. The reply is late.
  const std::uint16_t home = to.loop < loop_.loops().count() ? to.loop : loop_.index();
  loop_.send(home, Task([token = to.token, vhost, reply](Loop& there) {
               gathers_of(there).add_reply(token, vhost, reply);
             }));
}

void LoopGathers::deliver(const GatherAnswer& answer) {
  auto& requester = static_cast<Requester&>(*answer.requester);
  if (!may_answer(requester)) return drop_answer(requester.vhost);
  if (requester.channel)
    return deliver_directly(*requester.channel, requester.vhost, answer.message);
  // This goes by mail even within the loop, so that a long chain of gathers cannot fill the stack.
  if (requester.outer_gather)
    return send_reply(*requester.outer_gather, requester.vhost, answer.message);
  if (requester.routes_version != requester.view->routes->version()) {
    requester.routes_version = route_message(loop_, *requester.view, MessageSource::kBroker,
                                             {.routing_key = requester.reply_to}, &requester.queues)
                                   .routes_version;
  }
  if (requester.queues.empty()) return drop_answer(requester.vhost);
  deliver_to_queue(requester.queues.front(), requester.vhost, answer.message);
}

void LoopGathers::drop_answer(const std::string& vhost) {
  table_.count_dropped_answer();
  if (const auto view = routes_of(loop_).find(vhost))
    discard(*view, "", {.because = "the reply address of a gather did not take the answer"});
}

void LoopGathers::deliver_directly(const ChannelAddress& to, const std::string& vhost,
                                   const queue::MessageRef& answer) {
  if (to.loop != loop_.index() && to.loop < loop_.loops().count()) {
    return loop_.send(to.loop, Task([to, vhost, answer](Loop& home) {
                        gathers_of(home).deliver_directly(to, vhost, answer);
                      }));
  }
  Connection* connection = connections_of(loop_).find(to.connection);
  if (connection == nullptr || !connection->on_direct_reply(to, answer)) drop_answer(vhost);
}

// The queue's own loop publishes the answer, because only that loop learns whether it is refused.
void LoopGathers::deliver_to_queue(const QueueId& queue, const std::string& vhost,
                                   const queue::MessageRef& answer) {
  if (queue.loop != loop_.index()) {
    return loop_.send(queue.loop, Task([queue, vhost, answer](Loop& home) {
                        gathers_of(home).deliver_to_queue(queue, vhost, answer);
                      }));
  }
  std::vector<QueueId>& queues = routes_of(loop_).scratch();
  queues.assign(1, queue);
  if (publish_to_queues(loop_, {}, /*seq=*/0, answer, queues).refused)
    table_.count_dropped_answer();
}

bool LoopGathers::may_answer(Requester& requester) const {
  // The vhost may have been deleted, and another one created with the same name.
  if (requester.view == nullptr || routes_of(loop_).find(requester.vhost) != requester.view)
    return false;
  if (!requester.own_user) return true;
  const std::shared_ptr<const config::AccessTable>& users = loop_.part<Users>().table;
  if (requester.checked_with.owner_before(users) || users.owner_before(requester.checked_with)) {
    requester.checked_with = users;
    const auto rights = users->find(*requester.own_user, requester.vhost);
    requester.is_allowed = rights != nullptr &&
                           !AccessCheck(*rights, *requester.own_user, requester.vhost).publish("");
  }
  return requester.is_allowed;
}

bool LoopGathers::is_gone(Requester& requester) const {
  if (!may_answer(requester)) return true;
  if (requester.channel) {
    if (requester.channel->loop != loop_.index()) return false;
    const Connection* connection = connections_of(loop_).find(requester.channel->connection);
    return connection == nullptr ||
           !connection->has_reply_address(*requester.channel, requester.reply_to);
  }
  // A server-named queue cannot come back. Any other queue may be declared again before the answer.
  return requester.reply_to.starts_with("amq.gen-") &&
         !requester.view->routes->find_queue(requester.reply_to);
}

void LoopGathers::expire() {
  for (int i = 0; i < kGatherTimeoutsAtOnce; ++i) {
    const auto answer = table_.expire_one(loop_.now());
    if (!answer) break;
    deliver(*answer);
  }
  if (const auto next = table_.next_deadline())
    expiry_timer_->run_by(std::max(*next, loop_.now() + 1));
}

void LoopGathers::drop_abandoned() {
  // Consecutive gathers usually have the same requester, which is then checked only once.
  const GatherRequester* last_present = nullptr;
  table_.drop_abandoned(kGathersCheckedAtOnce, [&](GatherRequester& requester) {
    if (&requester == last_present) return false;
    if (is_gone(static_cast<Requester&>(requester))) return true;
    last_present = &requester;
    return false;
  });
  if (table_.size() > 0) abandonment_timer_->run_by(loop_.now() + kGatherCheckIntervalMs);
}

}  // namespace leveret::server
