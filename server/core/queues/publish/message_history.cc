#include "server/core/queues/publish/message_history.h"

#include <string_view>
#include <utility>

#include "exchange/extra_keys.h"
#include "queue/message/message_editor.h"
#include "server/core/queues/publish/ingress.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

// Replaces *replayed if the route changes its routing slip.
std::vector<QueueId> targets_of(Loop& loop, const VhostView& vhost,
                                const exchange::Binding& binding, queue::MessageRef* replayed) {
  std::vector<QueueId> targets;
  if (!binding.to_exchange) {
    if (const auto queue = vhost.routes->find_queue(binding.destination)) targets.push_back(*queue);
    return targets;
  }
  exchange::RouteRequest request = route_request_of(**replayed, binding.destination);
  std::vector<std::string> keys;
  // The header was an array when the message came.
  static_cast<void>(exchange::read_extra_keys(request.headers, exchange::kCc, &keys));
  const std::vector<std::string_view> extra(keys.begin(), keys.end());
  request.extra_keys = extra;
  route_message(loop, vhost, MessageSource::kHistoryReplay, request, &targets)
      .update_slip(replayed);
  return targets;
}

}  // namespace

void MessageHistory::add(const queue::MessageRef& message, std::uint64_t routes) {
  // A later binding decides where the message goes, not its sender.
  queue::MessageRef replayed = queue::without_verified_sender(message);
  const Lock lock(mutex_);
  bytes_ += replayed->image_size();
  total_ += replayed->image_size();
  messages_.emplace_back(std::move(replayed), routes);
  // A small history does not suffer from the large ones.
  constexpr std::uint64_t kAlwaysBytes = std::uint64_t{256} * 1024;
  while (messages_.size() > length_ || (total_ > limit_ && bytes_ > kAlwaysBytes)) forget_oldest();
}

void MessageHistory::forget_oldest() {
  bytes_ -= messages_.front().first->image_size();
  total_ -= messages_.front().first->image_size();
  messages_.pop_front();
}

MessageHistory::~MessageHistory() {
  total_ -= bytes_;
}

std::vector<queue::MessageRef> MessageHistory::before(std::uint64_t routes) const {
  const Lock lock(mutex_);
  std::vector<queue::MessageRef> found;
  for (const auto& [message, version] : messages_) {
    if (version < routes) found.push_back(message);
  }
  return found;
}

void remember(const Histories& histories, const queue::MessageRef& message, std::uint64_t routes) {
  // MessageHistory is the only kind of History that exchanges are given.
  for (const auto& history : histories) {
    if (const auto alive = history.lock())
      static_cast<MessageHistory&>(*alive).add(message, routes);
  }
}

void replay(Loop& loop, const std::string& vhost_name, const exchange::Binding& binding,
            const exchange::History& history, std::uint64_t routes) {
  const auto vhost = routes_of(loop).find(vhost_name);
  if (vhost == nullptr) return;
  for (queue::MessageRef& message : static_cast<const MessageHistory&>(history).before(routes)) {
    for (const QueueId& queue : targets_of(loop, *vhost, binding, &message)) {
      loop.send(queue.loop, PublishMail{{}, 0, message, queue});
    }
  }
}

}  // namespace leveret::server
