#include "server/links/shovels/shovel.h"

#include <algorithm>
#include <fmt/format.h>
#include <string_view>
#include <utility>

#include "server/core/events/lifecycle_events.h"
#include "server/core/queues/managed_queues.h"
#include "server/links/shovels/migration_source.h"
#include "server/links/shovels/shovel_queues.h"

namespace leveret::server {
namespace {

LinkContext shovel_context(const LinkServices& services, const LinkWaker& waker,
                           const config::ParameterDefinition& definition) {
  LinkContext context{services, waker, definition, config::read_shovel(definition),
                      "Shovel " + definition.name};
  if (keeps_routing(context.settings))
    context.fixed_queue = context.settings.destination.queue.value_or("");
  // MQTT would deliver a stored message of QoS 0 with QoS 1.
  context.stores_transient = is_migration(context.settings) &&
                             !managed_queues->traits_of(context.fixed_queue).is_subscription;
  if (const ShovelQueueSet queues = shovel_queues_of(definition); !queues.empty())
    context.own_queue = queues.begin()->second;
  return context;
}

// `status` is null for a shovel that is removed.
void post_shovel_event(const LinkContext& context, const Shovel::Status* status) {
  using enum LifecycleEvent::Kind;
  protocol::FieldTableBuilder fields;
  fields.string("vhost", context.parameter.vhost).string("name", context.parameter.name);
  if (status == nullptr) return post_event(context.services.loops, {kShovelRemoved, fields.take()});
  fields.string("status", status->state);
  if (!status->reason.empty()) fields.string("reason", status->reason);
  const auto add_end = [&fields](const std::string& side, const config::ShovelSettings::End& end,
                                 const std::string& uri) {
    fields.string(side + "uri", uri).string(side + "protocol", end.protocol);
    if (end.queue) fields.string(side + "queue", *end.queue);
    if (end.exchange) fields.string(side + "exchange", *end.exchange);
    if (end.key) fields.string(side + "exchange_key", *end.key);
  };
  add_end("src_", context.settings.source, status->source_uri);
  add_end("dest_", context.settings.destination, status->destination_uri);
  post_event(context.services.loops, {kShovelStatus, fields.take()});
}

bool has_only_local_uris(const config::ShovelSettings::End& end) {
  return std::ranges::all_of(end.uris, [](const Url& uri) { return uri.host.empty(); });
}

}  // namespace

Shovel::Shovel(const LinkServices& services, const config::ParameterDefinition& definition,
               std::shared_ptr<SavedPosition> position, std::function<void()> on_done)
    : LinkTask(services.link_loops.place()),
      context_(shovel_context(services, waker(), definition)),
      position_(std::move(position)),
      on_done_(std::move(on_done)) {
  progress_.remaining = settings().delete_after;
  if (settings().lifetime) expires_at_ = LinkClock::now() + *settings().lifetime;
  own_status_.source_uri = settings().source.uris.front().shown();
  own_status_.destination_uri = settings().destination.uris.front().shown();
  become({});
}

void Shovel::stop() {
  stop_ = true;
  post_shovel_event(context_, nullptr);
  waker().wake();
}

void Shovel::drain() {
  drain_ = true;
  waker().wake();
}

bool Shovel::restart_if_stuck() {
  if (drain_ || stuck_backlog().empty()) return false;
  reconnect_ = true;
  waker().wake();
  return true;
}

std::string Shovel::stuck_backlog() const {
  const auto now = status();
  const bool is_remote = own_queue().empty() || progress_.has_remote_queue;
  const bool is_stuck = !settings().source.queue && is_remote && !has_ended() &&
                        (progress_.pending > 0 || now->reason.starts_with("destination"));
  return is_stuck ? now->reason : "";
}

bool Shovel::has_local_source() const {
  return has_only_local_uris(settings().source);
}

bool Shovel::has_local_destination() const {
  return has_only_local_uris(settings().destination);
}

std::optional<std::int64_t> Shovel::next_offset() const {
  const StreamPosition position = position_->get();
  if (position.kind != StreamPosition::Kind::kOffset) return std::nullopt;
  return position.offset;
}

LinkTime Shovel::step() {
  if (!transfer_) {
    if (stop_ || drain_) end();
    if (has_ended() || !position_->try_acquire())
      return LinkClock::now() + std::chrono::milliseconds(20);
    if (is_migration(settings())) {
      source_ = std::make_unique<MigrationSource>(context_, progress_);
    } else {
      source_ = std::make_unique<ShovelSource>(context_, *position_, progress_);
    }
    transfer_ = std::make_unique<Transfer>(context_, *source_, rights_, progress_);
  }
  if (reconnect_ && reconnect_.exchange(false)) transfer_->reconnect_destination();
  if (drain_ || has_expired()) transfer_->stop(kDrainTimeMax);
  if (stop_ || progress_.remaining == 0) transfer_->stop();
  const LinkTime next = transfer_->step();
  if (transfer_->has_stopped()) finish();
  if (has_ended() || transfer_->is_stopping()) return next;
  if (progress_.remaining == 0) return kAtOnce;

  const Transfer::Condition condition = transfer_->condition();
  const std::string_view state = condition.state;
  if (state == own_status_.state && condition.reason == own_status_.reason)
    return std::min(next, expires_at_);
  own_status_.source_uri = transfer_->source_end().uri().shown();
  own_status_.destination_uri = transfer_->destination_end().uri().shown();
  become(condition);
  if (state == "terminated" && settings().reconnect_delay.count() == 0) transfer_->stop();
  return kAtOnce;
}

void Shovel::finish() {
  transfer_.reset();
  source_.reset();
  position_->release();
  if (!stop_ && (progress_.remaining == 0 || has_expired())) {
    become({"terminated",
            progress_.remaining == 0 ? "all messages are moved" : "its duration is over"});
    context_.services.link_loops.workers().post(on_done_);
  }
  end();
}

void Shovel::become(const Transfer::Condition& condition) {
  own_status_.state = condition.state;
  own_status_.reason = condition.reason;
  own_status_.since_ms = context_.services.loops.control().wall_ms();
  status_.set(own_status_);
  post_shovel_event(context_, &own_status_);
  log_.note(fmt::format("shovel '{}' in vhost '{}'", definition().name, definition().vhost),
            condition, progress_.remaining == 0 || has_expired());
}

}  // namespace leveret::server
