#include "server/frontends/stomp/sender.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/stomp/message_mapping.h"
#include "server/core/clients/loop_gathers.h"
#include "server/core/clients/protocol_totals.h"
#include "server/frontends/stomp/requests.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {
namespace {

std::optional<std::uint16_t> common_loop(const std::vector<QueueId>& queues) {
  const auto is_elsewhere = [&](const QueueId& id) { return id.loop != queues.front().loop; };
  if (queues.empty() || std::any_of(queues.begin(), queues.end(), is_elsewhere))
    return std::nullopt;
  return queues.front().loop;
}

}  // namespace

Sender::Sender(StompSession& session)
    : session_(session), incoming_(session, StompSession::kChannelNumber) {}

Handled Sender::on_send(const wire::Frame& frame) {
  // A publisher is cheapest on the loop of its queues. It can move only between two messages,
  // because no receipt may be pending.
  if (queues_loop_ && session_.move_towards(*queues_loop_, true)) return Handled::kRepeat;
  if (const auto error =
          wire::read_destination(frame, session_.settings().stomp.topic_exchange, &destination_))
    return session_.refuse(*error);
  Transaction* transaction = nullptr;
  if (const auto error = session_.transactions().find(frame, &transaction))
    return session_.refuse(*error);
  if (const auto waits = declare_queue(frame)) return *waits;
  std::string_view reply_queue;
  if (const auto reply_to = frame.find("reply-to");
      reply_to && reply_to->starts_with(wire::kTempQueuePrefix)) {
    const Subscription* replies = session_.subscriptions().find_temporary(*reply_to);
    if (replies == nullptr) return session_.subscriptions().add_temporary(*reply_to);
    reply_queue = replies->queue_name;
  }
  if (const auto error = wire::encode_send_properties(frame, reply_queue, &properties_))
    return session_.refuse(*error);
  const Publication publication{destination_.exchange, destination_.key, properties_, frame.body,
                                destination_.kind == wire::Destination::Kind::kQueue};
  if (!check(publication)) return Handled::kDone;
  has_declared_for_frame_ = false;
  session_.note_publish(frame.body.size());
  protocol_totals_of(session_.loop(), kStomp12).sizes.add(frame.body.size());
  if (transaction != nullptr) return session_.transactions().add(*transaction, publication);

  const std::optional<std::string>& wanted = session_.wanted_receipt();
  const std::uint64_t receipt = wanted ? session_.receipts().add({.id = wanted, .messages = 1}) : 0;
  if (!publish(frame.body, receipt)) return Handled::kDone;
  if (receipt != 0) session_.settle_receipt(receipt, true);
  return Handled::kDone;
}

std::optional<Handled> Sender::declare_queue(const wire::Frame& frame) {
  constexpr std::size_t kRememberedMax = 64;
  if (destination_.kind != wire::Destination::Kind::kQueue || has_declared_for_frame_)
    return std::nullopt;
  QueueRequest request;
  if (const auto error = read_queue_request(frame, destination_.key, &request))
    return session_.refuse(*error);
  const bool exists = session_.client().vhost()->routes->find_queue(destination_.key).has_value();
  if (exists && !request.is_specific) return std::nullopt;
  const QueueDeclaration& wanted = request.declaration;
  std::string summary = fmt::format("{}{}{}{}\n{}", wanted.durable, wanted.auto_delete,
                                    wanted.exclusive, wanted.name, wanted.arguments);
  if (exists && declared_.contains(summary)) return std::nullopt;
  const auto declared = [this, summary = std::move(summary)](const auto& result) {
    if (result.error) {
      session_.refuse(*result.error);
      return;
    }
    if (declared_.size() == kRememberedMax) declared_.clear();
    declared_.insert(summary);
    has_declared_for_frame_ = true;
  };
  session_.client().declare_queue(wanted, /*with_counts=*/false, declared);
  return Handled::kRepeat;
}

bool Sender::check(const Publication& publication) {
  incoming_.begin(publication.exchange, publication.routing_key, /*mandatory=*/false);
  ErrorResult error = incoming_.check(publication.properties, publication.body.size(), "", &parts_);
  if (!error && !incoming_.fits_on_disk(parts_)) error = disk_full_error(parts_.body_size);
  if (error) session_.refuse(*error);
  return !error;
}

bool Sender::publish(std::string_view body, std::uint64_t receipt) {
  // This runs at once, because only a mandatory reply has to wait for another loop.
  const auto go_on = [this, receipt](queue::MessageRef message, bool replied) {
    if (const ErrorResult error = enqueue(std::move(message), replied, receipt))
      session_.refuse(*error);
  };
  incoming_.deliver_if_reply(queue::Message::create(parts_, body), go_on);
  return session_.is_open();
}

ErrorResult Sender::enqueue(queue::MessageRef message, bool replied, std::uint64_t receipt) {
  GatherPtr gather;
  if (incoming_.starts_gather()) {
    gather = incoming_.reserve_gather();
    if (gather == nullptr) return gather_limit_error();
  }
  const std::vector<QueueId>& queues = incoming_.route(&message);
  const Claims claims = incoming_.take_claims();
  const Routed& routed = incoming_.routed();
  if (routed.too_costly) {
    return config::precondition_error(
        "the content rules for a message to exchange '" + incoming_.exchange() +
        "' exceed the work limit; send a smaller message, or simplify the rule that the broker's "
        "log names");
  }
  if (!incoming_.fits_on_disk(*message, queues)) return disk_full_error(message->body_size());
  count_publish(queues.size(), replied || !queues.empty(), receipt != 0);
  routed.update_slip(&message);
  routed.remember(message);
  queues_loop_ = common_loop(queues);
  // Rule work counts like fan-out, so that the loop serves other clients between costly messages.
  constexpr std::uint64_t kRuleWorkPerQueue = 128;
  session_.note_fan_out(queues.size() + routed.rule_work / kRuleWorkPerQueue);
  if (gather != nullptr) gathers_of(session_.loop()).open(std::move(gather), queues.size());
  const Published published =
      enqueue_publish(session_, session_.address(), receipt, message, queues, claims);
  session_.note_published(published);
  if (receipt == 0) return std::nullopt;
  session_.receipts().expect_more(receipt, published.outcomes + 1);
  session_.settle_receipt(receipt, !published.refused);
  return std::nullopt;
}

void Sender::count_publish(std::size_t queues, bool is_routed, bool has_receipt) {
  if (incoming_.exchange() != counted_exchange_ || has_receipt != counted_for_confirm_) {
    pass_on_counts();
    counted_exchange_ = incoming_.exchange();
    counted_for_confirm_ = has_receipt;
  }
  incoming_.count(queues, is_routed, &counts_);
}

void Sender::pass_on_counts() {
  if (counts_[Count::kPublish] + counts_[Count::kConfirm] == 0) return;
  session_.counts() += counts_;
  protocol_totals_of(session_.loop(), kStomp12).add_published(counts_, counted_for_confirm_);
  connections_of(session_.loop())
      .counters()
      .add_published(session_.client().vhost_name(), counted_exchange_, counts_,
                     counted_for_confirm_);
  counts_ = {};
}

void Sender::report(ChannelState* state) {
  constexpr std::size_t kQueuesShownMax = 64;
  pass_on_counts();
  state->confirms = counted_for_confirm_;
  if (session_.counts()[Count::kPublish] > 0) state->exchanges.insert(counted_exchange_);
  for (const RouteCache::Entry& route : incoming_.route_cache().entries()) {
    if (route.used) state->exchanges.insert(route.exchange);
    if (route.queues.size() <= kQueuesShownMax)
      state->queues.insert(route.queues.begin(), route.queues.end());
  }
}

}  // namespace leveret::server::stomp
