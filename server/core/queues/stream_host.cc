#include "server/core/queues/stream_host.h"

#include <algorithm>
#include <functional>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "config/model/router_settings.h"
#include "exchange/content/message_fields.h"
#include "exchange/router.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using Filtered = queue::stream::Readers::Filtered;

std::function<Filtered(const queue::Message&)> rule_filter(
    HomeQueues& queues, const std::shared_ptr<const config::rule::Expression>& rule) {
  if (!rule) return nullptr;
  return [&queues, rule](const queue::Message& message) {
    thread_local exchange::MessageFields fields;
    protocol::BasicProperties properties;
    protocol::parse_properties(message.properties(), &properties);
    const exchange::RouteRequest request{message.exchange(),
                                         message.routing_key(),
                                         {},
                                         properties.headers.value_or(protocol::FieldTable()),
                                         message.properties(),
                                         message.body()};
    fields.forget();
    fields.show(request, config::RouterSettings().body_bytes_max);
    const bool accepted = config::rule::holds(*rule, fields);
    queues.note_filter_work(fields.budget().spent());
    // About what a delivery costs, so that costly filters end the stream's part of a turn early.
    constexpr std::uint64_t kWorkPerDelivery = 256;
    return Filtered{accepted, fields.budget().exceeded(),
                    fields.budget().spent() / kWorkPerDelivery};
  };
}

}  // namespace

void add_stream_part(Loop& loop, queue::stream::StreamStore& store) {
  loop.add_part<queue::stream::LoopStreams>(
      queue::stream::LoopStreams{store, loop.clock(), [&loop](std::function<void()> task) {
                                   loop.post([job = std::move(task)](Loop&) { job(); });
                                 }});
}

queue::stream::LoopStreams& streams_of(const Loop& loop) {
  return loop.part<queue::stream::LoopStreams>();
}

StreamHost::StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
                       queue::RestoredQueue* restored)
    : StreamHost(loop, host, settings, streams_of(loop).store.take(host.identity().store_id)) {
  restored->last_seq = std::max(restored->last_seq, stored_seq_);
}

StreamHost::StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
                       queue::stream::StoredStream stored)
    : loop_(loop),
      host_(host),
      log_(std::make_shared<queue::stream::Log>(streams_of(loop), host.identity().store_id,
                                                std::move(stored.segments), settings,
                                                std::bind_front(&StreamHost::release, this))),
      readers_(*log_, stored.positions, host.identity().store_id,
               [this] { queues_of(loop_).mark_dirty(host_); }),
      saved_(stored.positions),
      stored_seq_(log_->frontier().seq) {}

void StreamHost::start() {
  loop_.assert_home();
  intake_ = host_.core().add_consumer({}, loop_.now());
  queues_of(loop_).mark_dirty(host_);
  keep_ticking();
}

void StreamHost::take(const queue::Effect& delivery) {
  loop_.assert_home();
  if (!awaits_journal_) await_journal();
  const std::uint64_t seq = delivery.seq.value;
  if (taken_.empty() || taken_.back().second != seq) taken_.emplace_back(seq, seq);
  ++taken_.back().second;
  // After a crash the journal may still have what a segment has, too.
  if (seq > stored_seq_)
    log_->append(*delivery.message, seq, delivery.published_at + wall_minus_monotonic_);
  if (log_->is_full()) host_.core().pause_consumer(intake_);
}

// The task runs when the turn has brought its messages, and so waits once for all of them.
void StreamHost::await_journal() {
  awaits_journal_ = true;
  // Both clocks are cut to milliseconds, and a message must not seem older than it is.
  wall_minus_monotonic_ = loop_.clock().wall_ms() - loop_.clock().now_ms() + 1;
  keep_ticking();
  const auto commit = [&loop = loop_, id = host_.id()](queue::stream::Offset end, bool durable) {
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr || !durable) return;
    host->stream()->log_->commit(end);
    host->stream()->readers_.wake();
  };
  loop_.send(loop_.index(), Task([id = host_.id(), commit](Loop& loop) {
               QueueHost* host = queues_of(loop).find(id);
               if (host == nullptr) return;
               StreamHost& stream = *host->stream();
               stream.awaits_journal_ = false;
               store_of(loop).when_durable(std::bind_front(commit, stream.log_->frontier().end));
             }));
}

void StreamHost::release(std::uint64_t seq) {
  stored_seq_ = seq;
  queue::Effects effects;
  while (!taken_.empty() && taken_.front().first <= seq) {
    host_.core().ack(MessageSeq(taken_.front().first++), &effects);
    if (taken_.front().first == taken_.front().second) taken_.pop_front();
    if (effects.size() >= 64) host_.store_answered(effects);
  }
  host_.core().resume_consumer(intake_);
  host_.store_answered(effects);
}

std::uint64_t StreamHost::coming() const {
  const queue::MessageQueue& core = host_.core();
  const std::uint64_t behind = core.last_seq() - log_->frontier().seq;
  return std::min(core.counts().ready, behind);
}

queue::QueueCounts StreamHost::counts() const {
  loop_.assert_home();
  return {.ready = log_->messages() + coming(),
          .consumers = readers_.size(),
          .ready_bytes = log_->bytes(),
          .paged = log_->messages() - (log_->frontier().end - log_->stored_end())};
}

void StreamHost::report(QueueState* state) {
  loop_.assert_home();
  const auto stream = std::make_shared<StreamState>(StreamState{log_->begin(),
                                                                log_->frontier().end + coming(),
                                                                log_->segment_count(),
                                                                {},
                                                                readers_.positions(),
                                                                costly_rule_.last()});
  for (const auto& place : readers_.progress()) {
    state->unacked_by_consumer.emplace_back(place.id, place.unacked);
    if (place.active) stream->places.emplace(place.id, place.next);
  }
  state->persistent = state->depth.ready;
  state->stream = stream;
}

std::optional<protocol::AmqpError> StreamHost::check(const Consumer& consumer,
                                                     std::uint16_t global_prefetch) const {
  loop_.assert_home();
  const config::ObjectName name{host_.identity().vhost, host_.identity().name};
  config::StreamReading reading;
  if (auto error =
          config::parse_stream_reading(name, protocol::FieldTable(consumer.arguments), &reading))
    return error;
  if (reading.start == config::StreamReading::Start::kResume &&
      consumer.tag.starts_with("amq.ctag-"))
    return config::precondition_error(
        "x-stream-offset 'resume' needs a consumer tag that the client has chosen");
  return config::check_stream_credit(name, consumer.terms.prefetch, global_prefetch,
                                     consumer.terms.no_ack);
}

ConsumerId StreamHost::add_reader(const Consumer& consumer, const queue::ConsumerSpec& terms) {
  loop_.assert_home();
  config::StreamReading reading;
  config::parse_stream_reading({}, protocol::FieldTable(consumer.arguments), &reading);
  if (consumer.tag.empty()) reading.start = config::StreamReading::Start::kResume;
  keep_ticking();
  return readers_.add({terms, reading, consumer.tag, rule_filter(queues_of(loop_), reading.rule)},
                      log_->frontier().end + coming(), loop_.wall_ms());
}

void StreamHost::report_costly_filter(const Consumer& consumer) {
  loop_.assert_home();
  const auto rule = protocol::FieldTable(consumer.arguments).find(config::kRuleArgument);
  const auto event = costly_rule_.note(consumer.tag, rule ? rule->payload : "", loop_.now());
  if (!event) return;
  log_of(LogArea::kQueue)
      .warn(
          "consumer '{}' of stream '{}' in vhost '{}' is cancelled, because its rule exceeds the "
          "work limit for a message ({} consumers so far). Simplify the rule: {}",
          event->owner, host_.identity().name, host_.identity().vhost, event->count, event->rule);
}

void StreamHost::apply_settings(const config::QueueSettings& settings) {
  loop_.assert_home();
  log_->apply_settings(settings);
  keep_ticking();
}

void StreamHost::save_positions() {
  loop_.assert_home();
  if (!save_failed_->exchange(false) && readers_.positions() == saved_) return;
  queue::stream::StreamStore& store = streams_of(loop_).store;
  store.writer.post([&store, id = host_.identity().store_id, now = saved_ = readers_.positions(),
                     failed = save_failed_] {
    const auto error = queue::stream::write_positions(store.disk, id, now);
    *failed = error.has_value();
    store.report(error);
  });
}

void StreamHost::keep_ticking() {
  if (std::exchange(ticking_, true)) return;
  loop_.call_at(loop_.now() + 1000, [id = host_.id()](Loop& loop) {
    if (QueueHost* host = queues_of(loop).find(id)) host->stream()->tick();
  });
}

void StreamHost::tick() {
  ticking_ = false;
  log_->tick();
  readers_.wake();
  release(stored_seq_);
  // A save that the writer still has shares the flag.
  if (save_failed_.use_count() == 1) save_positions();
  if (log_->needs_ticks() || !readers_.idle() || save_failed_.use_count() > 1 || *save_failed_ ||
      readers_.positions() != saved_)
    keep_ticking();
}

}  // namespace leveret::server
