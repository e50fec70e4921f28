#include "server/core/queues/delivery/stream_dispatcher.h"

#include <functional>
#include <memory>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/link_trailer.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using Filtered = queue::stream::Readers::Filtered;

std::function<Filtered(const queue::Message&)> rule_filter(
    Loop& loop, const std::shared_ptr<const config::rule::Expression>& rule, const std::string& tag,
    RuleMisses* misses) {
  if (!rule) return nullptr;
  return [&loop, &queues = queues_of(loop), rule, tag, misses](const queue::Message& message) {
    config::rule::FieldSource& fields = queues.field_reader().open(message);
    const auto [accepted, problem] = config::rule::apply_rule(*rule, fields);
    if (problem != config::rule::ReadProblem::kNone) [[unlikely]]
      misses->add(tag, problem, loop.now());
    queues.note_filter_work(fields.budget().spent());
    // The cost of one delivery in units of rule work. Costly filters use up the pump's budget.
    constexpr std::uint64_t kWorkPerDelivery = 256;
    return Filtered{accepted, fields.budget().exceeded(),
                    fields.budget().spent() / kWorkPerDelivery};
  };
}

}  // namespace

std::optional<protocol::AmqpError> StreamDispatcher::check_consumer(
    const Consumer& consumer, std::uint16_t global_prefetch) const {
  // As in RabbitMQ, a stream ignores the exclusive flag of clients.
  if (has_inner_consumer())
    return host_.identity().error(protocol::ReplyCode::kPreconditionFailed, "in exclusive use");
  const config::ObjectName name{host_.identity().vhost, host_.identity().name};
  config::StreamReading reading;
  if (auto error =
          config::parse_stream_reading(name, protocol::FieldTable(consumer.arguments), &reading))
    return error;
  if (reading.start == config::StreamReading::Start::kResume &&
      consumer.tag.starts_with("amq.ctag-"))
    return config::precondition_error(
        "x-stream-offset 'resume' needs a consumer tag that the client has chosen");
  if (consumer.terms.grants_credit) return std::nullopt;
  return config::check_stream_credit(name, consumer.terms.prefetch, global_prefetch,
                                     consumer.terms.no_ack);
}

ConsumerId StreamDispatcher::add_consumer(const Consumer& consumer,
                                          const queue::ConsumerSpec& terms) {
  config::StreamReading reading;
  config::parse_stream_reading({}, protocol::FieldTable(consumer.arguments), &reading);
  // Only the broker itself has no tag. It continues at its stored offset.
  if (consumer.tag.empty()) reading.start = config::StreamReading::Start::kResume;
  stream_.schedule_tick();
  return stream_.readers().add(
      {terms, reading, consumer.tag, rule_filter(loop_, reading.rule, consumer.tag, &rule_misses_)},
      stream_.next_offset(), loop_.wall_ms());
}

void StreamDispatcher::remove_consumer(const ConsumerLink& link, queue::Effects* /*effects*/) {
  stream_.readers().remove(link.id);
}

void StreamDispatcher::undeliver(MessageSeq seq) {
  stream_.readers().settle(seq, /*done=*/false);
}

void StreamDispatcher::on_paused(ConsumerId id) {
  stream_.readers().set_paused(id, true);
}

void StreamDispatcher::on_resumed(ConsumerId id, PauseReason /*reason*/) {
  stream_.readers().set_paused(id, false);
}

void StreamDispatcher::set_credit(ConsumerId id, std::uint64_t total) {
  stream_.readers().grant_credit(id, total, stream_.next_offset());
}

queue::Supply StreamDispatcher::supply_of(ConsumerId id) const {
  return stream_.readers().supply_of(id, stream_.next_offset());
}

bool StreamDispatcher::pump(std::size_t budget) {
  loop_.assert_home();
  const bool more_to_deliver = deliver_from_log(budget);
  const bool more_to_append = host_.pump_core(budget);
  stream_.commit_when_durable();
  answer_grants();
  return more_to_deliver || more_to_append;
}

bool StreamDispatcher::deliver_from_log(std::size_t budget) {
  const HomeQueues& queues = queues_of(loop_);
  queue::stream::Readers& readers = stream_.readers();
  queue::Effect delivery;
  while (!queues.lease_expired() && readers.next(&budget, &delivery)) {
    if (delivery.kind == queue::Effect::Kind::kDeliver) {
      if (const ConsumerLink& link = link_of(delivery); link.takes_trailers)
        add_trailer_header(&delivery.message, link.terms.frame_max);
      send(delivery);
    } else {
      cancel_for_costly_rule(link_of(delivery));
    }
  }
  return budget == 0;
}

void StreamDispatcher::cancel_for_costly_rule(const ConsumerLink& link) {
  const auto rule = protocol::FieldTable(link.arguments).find(config::kRuleArgument);
  if (const auto event = costly_rule_.note(link.tag, rule ? rule->payload : "", loop_.now())) {
    log_of(LogArea::kQueue)
        .warn(
            "consumer '{}' of stream '{}' in vhost '{}' is cancelled, because its rule exceeds the "
            "work limit for a message ({} consumers so far). Simplify the rule: {}",
            event->owner, host_.identity().name, host_.identity().vhost, event->count, event->rule);
  }
  announce_cancel(link, CancelMail::Reason::kCostlyRule);
  cancel(link.id);
}

void StreamDispatcher::settle(SettleKind kind, std::span<const MessageSeq> seqs,
                              const queue::Amendment*) {
  loop_.assert_home();
  const queue::SettleRule& rule = rule_of(kind);
  if (kind == SettleKind::kAck) host_.statistics().count(Count::kAck, seqs.size());
  queue::stream::Readers& readers = stream_.readers();
  for (const MessageSeq seq : seqs) {
    // As in RabbitMQ 4, a nack only returns credit. But a stored position must not move past a
    // message that the client has given back.
    readers.settle(seq, rule.removes() || (rule.is_answer && !readers.resumes(seq)));
  }
}

void StreamDispatcher::report_details(QueueState* state) {
  const auto details = std::make_shared<StreamState>();
  details->first_offset = stream_.log().begin();
  details->next_offset = stream_.next_offset();
  details->segments = stream_.log().segment_count();
  details->positions = stream_.readers().positions();
  details->costly_rule = costly_rule_.last();
  for (const auto& reader : stream_.readers().progress()) {
    state->unacked_by_consumer.emplace_back(reader.id, reader.unacked);
    if (reader.credit) state->credit_by_consumer.emplace_back(reader.id, *reader.credit);
    if (reader.active) details->places.emplace(reader.id, reader.next);
  }
  state->persistent = state->depth.ready;
  state->stream = details;
}

}  // namespace leveret::server
