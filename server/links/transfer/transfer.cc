#include "server/links/transfer/transfer.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "server/links/transfer/properties.h"

namespace leveret::server {

Transfer::Transfer(const LinkContext& context, LinkSource& source, RightsWatch& rights,
                   ShovelProgress& progress)
    : context_(context),
      settings_(context.settings),
      progress_(progress),
      source_(source),
      rights_(rights),
      outbox_(
          settings_,
          [this](const ShovelMessage& message, bool was_oldest) {
            source_.confirm(source_link_.client(), message, was_oldest, outbox_.oldest());
            source_link_.note_working();
          },
          /*keeps_routing=*/!context.fixed_queue.empty()),
      source_link_(context, /*is_destination=*/false),
      destination_link_(context, /*is_destination=*/true) {}

LinkTime Transfer::step() {
  source_due_at_ = LinkTime::max();
  const bool busy = phase_ == Phase::kMoving ? move_messages() : continue_close();
  const AmqpClient* destination = destination_link_.client();
  progress_.pending = outbox_.size();
  progress_.blocked = destination != nullptr && destination->blocked();
  const LinkTime now = LinkClock::now();
  if (now >= save_at_) {
    source_.save();
    outbox_.release_spares();
    save_at_ = now + std::chrono::seconds(1);
  }
  const bool is_idle = outbox_.size() == 0;
  // No event announces a retry of the outbox, the end of a phase or the expiry of a token.
  const bool polls = !is_idle || is_stopping() || phase_ != Phase::kMoving;
  return std::min({busy ? LinkTask::kAtOnce : now + std::chrono::milliseconds(polls ? 100 : 5000),
                   source_due_at_, source_link_.finish_step(is_idle),
                   destination_link_.finish_step(is_idle)});
}

bool Transfer::move_messages() {
  is_drained_ = is_stopping() && outbox_.size() == 0 && !source_.has_consumer();
  if (is_stopping() && (is_drained_ || LinkClock::now() >= stop_at_)) {
    enter(Phase::kLastConfirms);
    return true;
  }
  if (follow_rights()) return true;
  if (!rights_.allows()) return progress_.has_remote_queue && read_source();
  destination_link_.connect();
  if (!destination_link_.problem().empty()) source_.note_late_start();
  // With nothing to publish, a connection is all the evidence there is that the destination works.
  if (destination_link_.client() != nullptr && outbox_.size() == 0)
    destination_link_.clear_problem();
  bool busy = read_destination();
  busy |= read_source();
  // What has just been delivered may have been published after a permission was withdrawn.
  if (follow_rights()) return true;
  if (source_.may_publish()) write_destination();
  return busy;
}

bool Transfer::follow_rights() {
  if (!rights_.review()) return false;
  // Closing such a source would delete its backlog.
  progress_.has_remote_queue ? reconnect_destination() : enter(Phase::kLastConfirms);
  return true;
}

void Transfer::reconnect_destination() {
  outbox_.forget_destination();
  destination_link_.reconnect();
}

void Transfer::stop(std::chrono::seconds drain_time) {
  stop_at_ = std::min(stop_at_, LinkClock::now() + source_.drain_time(drain_time));
}

void Transfer::enter(Phase phase) {
  phase_ = phase;
  phase_ends_at_ = LinkClock::now() + std::chrono::seconds(phase == Phase::kLastConfirms ? 2 : 10);
  // An attempt to connect is not continued while the transfer closes.
  for (LinkEnd* end : {&source_link_, &destination_link_}) {
    if (end->client() == nullptr) end->close();
  }
}

bool Transfer::continue_close() {
  bool busy = read_destination();
  busy |= read_source();
  const bool has_time = LinkClock::now() < phase_ends_at_;
  AmqpClient* source = source_link_.client();
  if (phase_ == Phase::kLastConfirms) {
    // An orderly end makes no duplicates, unless the destination hangs.
    if (outbox_.awaits_outcomes() && has_time) return busy;
    source_.save();
    destination_link_.close();
    source_.note_end(outbox_.size());
    outbox_.clear();
    outbox_.forget_destination();
    if (source != nullptr) {
      source_.flush(*source);
      if (is_drained_) source_.finish(*source);
    }
    enter(Phase::kLastRequests);
  } else if (phase_ == Phase::kLastRequests) {
    if (source != nullptr && source->has_requests() && has_time) return busy;
    source_link_.close(std::chrono::seconds(5));
    source_.forget_connection();
    enter(Phase::kClosing);
  } else {
    if (!source_link_.is_closed() || !destination_link_.is_closed()) return false;
    enter(is_stopping() ? Phase::kStopped : Phase::kMoving);
  }
  return true;
}

bool Transfer::read_destination() {
  AmqpClient* client = destination_link_.client();
  if (client == nullptr) return false;
  try {
    const bool came = client->exchange(/*reads=*/true);
    while (const auto event = client->next()) {
      outbox_.take_outcome(*event);
      destination_link_.note_working();
    }
    if (outbox_.needs_queue()) fail_destination("the queue was deleted");
    return came;
  } catch (const std::exception& error) {
    fail_destination(error.what());
    return false;
  }
}

void Transfer::write_destination() {
  AmqpClient* client = destination_link_.client();
  if (client == nullptr) return;
  try {
    outbox_.publish(*client, settings_.add_forward_headers ? stamp() : "");
  } catch (const std::exception& error) {
    fail_destination(error.what());
  }
}

void Transfer::fail_destination(const std::string& why) {
  outbox_.learn_from(why) ? destination_link_.reconnect() : destination_link_.fail(why);
}

bool Transfer::read_source() {
  const bool is_new = phase_ == Phase::kMoving && source_link_.connect();
  AmqpClient* client = source_link_.client();
  if (client == nullptr) return false;
  try {
    if (is_new) source_.prepare(*client, source_link_.uri());
    // What was read before comes first, so that the input buffer does not grow.
    take_deliveries(*client);
    if (phase_ == Phase::kMoving) steer_source(*client);
    const bool came = client->exchange(wants_more());
    take_deliveries(*client);
    return came;
  } catch (const std::exception& error) {
    forget_source();
    source_.learn_from(error.what()) ? source_link_.reconnect() : source_link_.fail(error.what());
    return false;
  }
}

void Transfer::steer_source(AmqpClient& client) {
  if (is_stopping()) {
    source_.wind_down(client);
  } else {
    const std::size_t stuck = outbox_.oversized_count();
    const bool is_idle = outbox_.size() == stuck && destination_link_.client() != nullptr;
    source_due_at_ = source_.advance(client, is_idle);
    if (is_idle && (stuck == 0 || !find_header(outbox_.oldest()->properties, "x-stream-offset")))
      source_.keep_prefetch_free(client, outbox_.oversized_unacked());
  }
  if (source_.is_running()) source_link_.clear_problem();
  if (!source_.withholds_acks()) source_.flush(client);
}

void Transfer::forget_source() {
  // The source may count this as a failed delivery and drop the messages, so the copies stay.
  if (source_.redelivers_for_free()) outbox_.clear();
  outbox_.forget_delivery_tags();
  source_.note_end(0);
  source_.forget_connection();
}

void Transfer::reconnect() {
  if (AmqpClient* client = source_link_.client()) source_.flush(*client);
  forget_source();
  source_link_.reconnect();
  if (destination_link_.client() == nullptr) destination_link_.reconnect();
}

void Transfer::take_deliveries(AmqpClient& client) {
  for (AmqpClient::Delivery delivery; wants_more();) {
    if (client.next_delivery(&delivery)) {
      ShovelMessage& message = outbox_.draft();
      message.properties = delivery.properties;
      message.body = delivery.body;
      take_draft(client, delivery.method);
      continue;
    }
    auto event = client.next();
    if (!event) return;
    const auto method = event->as<protocol::BasicDeliver>();
    if (!method) throw std::runtime_error("the broker has cancelled the consumer");
    outbox_.draft().properties = std::move(event->properties);
    outbox_.draft().body = std::move(event->body);
    take_draft(client, *method);
  }
}

void Transfer::take_draft(AmqpClient& client, const protocol::BasicDeliver& method) {
  // What arrives while the transfer closes goes back to the source with the connection.
  if (phase_ == Phase::kMoving && source_.take(client, method, outbox_.draft()))
    return outbox_.add_draft();
  // The next message must not inherit a large buffer, which the outbox would not count.
  outbox_.release_spares();
}

bool Transfer::wants_more() const {
  if (!source_.has_consumer() || phase_ != Phase::kMoving) return true;
  const std::int64_t remaining = progress_.remaining;
  return outbox_.has_room() && (remaining < 0 || std::cmp_greater(remaining, outbox_.size()));
}

Transfer::Condition Transfer::condition() const {
  // A refusal is shown once the connections are closed.
  if (std::string refusal = rights_.refusal(); !refusal.empty() && phase_ == Phase::kMoving)
    return {"terminated", std::move(refusal)};
  const std::string& at_source = source_link_.problem();
  const std::string& at_destination = destination_link_.problem();
  const bool source_is_down = source_link_.client() == nullptr && !at_source.empty();
  if (!at_destination.empty())
    return {"terminated", source_is_down ? at_source + "; " + at_destination : at_destination};
  std::string obstacle = outbox_.obstacle();
  if (obstacle.empty()) obstacle = source_.obstacle();
  if (progress_.blocked)
    obstacle = "the destination blocks publishers; check its alarms and vhost limits";
  if (!obstacle.empty() && !source_is_down) return {"blocked", std::move(obstacle)};
  if (!at_source.empty()) return {"terminated", at_source};
  if (source_link_.client() == nullptr) return {};
  if (std::string problem = source_.problem(); !problem.empty())
    return {"terminated", std::move(problem)};
  const bool runs = source_.is_running() && destination_link_.client() != nullptr;
  return {runs ? "running" : "starting"};
}

std::string Transfer::stamp() const {
  protocol::FieldTableBuilder table;
  table.string("shovelled-by", context_.services.cluster_name())
      .string("shovel-type", "dynamic")
      .string("shovel-name", context_.parameter.name)
      .string("shovel-vhost", context_.parameter.vhost)
      .string("src-uri", source_link_.uri().shown())
      .string("dest-uri", destination_link_.uri().shown());
  const auto add_end = [&table](const std::string& side, const config::ShovelSettings::End& end) {
    if (end.queue) table.string(side + "-queue", *end.queue);
    if (end.exchange) table.string(side + "-exchange", *end.exchange);
    if (end.key) table.string(side + "-exchange-key", *end.key);
  };
  add_end("src", settings_.source);
  add_end("dest", settings_.destination);
  return table.take();
}

}  // namespace leveret::server
