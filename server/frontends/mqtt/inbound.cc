#include "server/frontends/mqtt/inbound.h"

#include <utility>

#include "protocol/limits.h"
#include "protocol/mqtt/encoder.h"
#include "server/core/clients/protocol_totals.h"
#include "server/core/queues/discards.h"
#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {

Reason reason_for(const protocol::AmqpError& error) {
  switch (error.code) {
    case protocol::ReplyCode::kAccessRefused:
      return Reason::kNotAuthorized;
    case protocol::ReplyCode::kContentTooLarge:
      return Reason::kQuotaExceeded;
    default:
      return Reason::kImplementationError;
  }
}

Inbound::Inbound(MqttConnection& connection)
    : connection_(connection), incoming_(connection, connection.address().channel.value) {}

bool Inbound::on_publish(wire::Publish publish) {
  if (!resolve_alias(&publish) || must_wait(publish)) return false;
  const Agreement& agreed = connection_.agreed();
  const config::MqttSettings& options = connection_.options();
  Provenance provenance;
  if (connection_.subscriptions().has_no_local()) provenance.origin = connection_.client_id();
  provenance.with_packet_id = publish.qos == 2 && agreed.is_stored;
  if (!publish.properties.empty()) provenance.wall_ms = connection_.loop().wall_ms();
  const std::string_view properties =
      to_amqp_properties(publish, agreed.style, provenance, &properties_);
  incoming_.begin(options.exchange, agreed.style.to_key(publish.topic, &key_), false);
  queue::Message::Parts parts;
  ErrorResult error = incoming_.check(properties, publish.payload.size(), "", &parts);
  if (!error && !incoming_.fits_on_disk(parts)) error = disk_full_error(parts.body_size);
  if (error) {
    refuse(publish, *error);
    return true;
  }

  const auto earlier = publish.qos == 2 ? unreleased_.find(publish.id) : unreleased_.end();
  const bool is_repeated = earlier != unreleased_.end();
  if (publish.qos == 2 && !is_repeated && agreed.version == wire::Version::k5 &&
      unreleased_here_ >= options.receive_max) {
    connection_.fail(Reason::kReceiveMaximumExceeded,
                     "more QoS 2 messages await their PUBREL than Receive Maximum allows");
    return true;
  }
  connection_.note_publish(parts.body_size);
  protocol_totals_of(connection_.loop(), connection_.client_protocol()).sizes.add(parts.body_size);
  queue::MessageRef message = queue::Message::create(parts, publish.payload);
  std::uint64_t number = 0;
  if (publish.qos > 0) {
    wants_acks_ = true;
    number = acks_.add(publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec,
                       publish.id);
  }
  // A crash may have kept the packet id and lost the retained message, which has another store.
  if (publish.retain && (!is_repeated || earlier->second.is_restored))
    retain(publish, message, number);
  if (is_repeated) wait_for_ledger(number);
  const Reason reason = is_repeated ? Reason::kSuccess : route(publish, std::move(message), number);
  if (number != 0) acks_.settle(number, reason);
  return true;
}

bool Inbound::resolve_alias(wire::Publish* publish) {
  if (publish->topic.size() > protocol::kShortStringMax) {
    connection_.fail(
        Reason::kTopicNameInvalid,
        fmt::format("a topic of {} bytes exceeds the limit of 255 bytes", publish->topic.size()));
    return false;
  }
  if (publish->alias == 0) return true;
  if (publish->alias > connection_.options().topic_alias_max) {
    connection_.fail(Reason::kTopicAliasInvalid, "a topic alias exceeds Topic Alias Maximum");
    return false;
  }
  if (aliases_.size() < publish->alias) aliases_.resize(publish->alias);
  std::string& topic = aliases_[publish->alias - 1U];
  if (!publish->topic.empty()) topic = publish->topic;
  publish->topic = topic;
  if (topic.empty()) connection_.fail(Reason::kProtocolError, "a topic alias has not been set");
  return !topic.empty();
}

bool Inbound::holds_for_acks() {
  if (acks_.size() < connection_.options().receive_max) return false;
  holds_input_ = true;
  connection_.hold_input();
  return true;
}

bool Inbound::must_wait(const wire::Publish& publish) {
  if (publish.qos > 0 && holds_for_acks()) return true;
  if (publish.qos == 2 && connection_.agreed().is_stored && connection_.ledger() == nullptr) {
    SessionChange change;
    change.needs_ledger = true;
    connection_.change_definitions(std::move(change), [this](const SessionQueues& queues) {
      if (queues.error) connection_.fail(reason_for(*queues.error), queues.error->text);
    });
    return true;
  }
  if (!publish.retain || !retained_of(connection_.loop()).is_congested()) return false;
  connection_.hold_input();
  retained_of(connection_.loop()).when_ready(connection_.if_open([this] {
    connection_.release_input();
  }));
  return true;
}

void Inbound::refuse(const wire::Publish& publish, const protocol::AmqpError& error) {
  const Reason reason = reason_for(error);
  // After a disconnect, the client would send the same invalid message again.
  const bool can_report_invalid = error.code == protocol::ReplyCode::kPreconditionFailed &&
                                  publish.qos > 0 &&
                                  connection_.agreed().version == wire::Version::k5;
  const bool is_denied = reason == Reason::kNotAuthorized;
  if (is_denied ? connection_.options().disconnect_on_unauthorized : !can_report_invalid)
    return connection_.fail(reason, error.text);
  if (!std::exchange(has_logged_refusal_, true)) {
    log_of(is_denied ? LogArea::kAuth : LogArea::kConnection)
        .warn(
            "connection {} (MQTT client '{}'): a message is dropped, and further ones are not "
            "logged: {}",
            connection_.name(), connection_.client_id(), error.text);
  }
  if (publish.qos == 0 || connection_.agreed().version != wire::Version::k5)
    drop("the MQTT client may not publish to the topic");
  if (publish.qos == 0) return;
  const auto type = publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec;
  acks_.settle(acks_.add(type, publish.id), reason);
}

void Inbound::drop(std::string_view because) {
  discard(*connection_.client().vhost(), incoming_.exchange(), {.because = because});
}

void Inbound::retain(const wire::Publish& publish, const queue::MessageRef& message,
                     std::uint64_t number) {
  RetainedMessages::PutDone done;
  if (number != 0) {
    acks_.expect(number, 1);
    done = connection_.if_open([this, number](RetainResult result) {
      settle(number, result == RetainResult::kStored   ? Reason::kSuccess
                     : result == RetainResult::kFailed ? Reason::kUnspecifiedError
                                                       : Reason::kQuotaExceeded);
    });
  }
  retained_of(connection_.loop())
      .put(connection_.client().vhost_name(), connection_.agreed().style.normalized(publish.topic),
           message, publish.qos, std::move(done));
}

Reason Inbound::route(const wire::Publish& publish, queue::MessageRef message,
                      std::uint64_t number) {
  const std::vector<QueueId>* queues = &incoming_.route(&message);
  const Claims claims = incoming_.take_claims();
  if (incoming_.routed().too_costly) {
    if (publish.qos == 0) drop("the content rules exceed the work limit");
    return Reason::kImplementationError;
  }
  if (!incoming_.fits_on_disk(*message, *queues)) {
    if (publish.qos == 0) drop("the disk is full");
    return Reason::kQuotaExceeded;
  }
  const std::size_t matches = queues->size();
  // A topic without subscribers is normal in MQTT, so the message must not be reported as lost.
  incoming_.count(matches, /*is_routed=*/true, &unreported_);
  if (matches == 0) {
    ++unreported_[Count::kDropped];
    discard(*connection_.client().vhost(), incoming_.exchange(),
            {.reason = DiscardReason::kUnroutable, .intended = true});
  }
  incoming_.routed().update_slip(&message);
  incoming_.routed().remember(message);

  // A deduplicating exchange would take the ledger for a queue that has accepted the message.
  Ledger* ledger = publish.qos == 2 && (matches > 0 || !claims) ? connection_.ledger() : nullptr;
  std::vector<QueueId> with_ledger;
  MessageSeq marker;
  if (ledger != nullptr) {
    with_ledger = *queues;
    with_ledger.push_back(ledger->id());
    queues = &with_ledger;
    marker = ledger->last_marker();
  }
  const Published published =
      enqueue_publish(connection_, connection_.address(), number, message, *queues, claims);
  connection_.note_published(published);
  if (matches > 1) connection_.note_fan_out(matches);
  if (number != 0) acks_.expect(number, published.outcomes);
  if (publish.qos == 2) {
    const bool is_marked = ledger != nullptr && ledger->last_marker() != marker;
    unreleased_[publish.id] = {is_marked ? ledger->last_marker() : MessageSeq(), false,
                               is_marked && Ledger::is_large(*message) ? number : 0};
    ++unreleased_here_;
  }
  if (published.refused) return Reason::kImplementationError;
  return matches == 0 ? Reason::kNoMatchingSubscribers : Reason::kSuccess;
}

bool Inbound::on_pubrel(std::uint16_t id) {
  if (holds_for_acks()) return false;
  const std::uint64_t number = acks_.add(wire::PacketType::kPubcomp, id);
  const bool was_known = forget(id);
  // The client reuses the id after PUBCOMP. If a crash brought the marker back, the next message
  // with that id would be dropped. An earlier connection may have begun the removal.
  wait_for_ledger(number);
  acks_.settle(number, was_known ? Reason::kSuccess : Reason::kPacketIdNotFound);
  return true;
}

bool Inbound::forget(std::uint16_t id) {
  const auto at = unreleased_.find(id);
  if (at == unreleased_.end()) return false;
  if (!at->second.is_restored) --unreleased_here_;
  if (Ledger* ledger = connection_.ledger()) ledger->remove(at->second.marker);
  unreleased_.erase(at);
  return true;
}

void Inbound::shrink_marker(std::uint16_t id) {
  const auto at = unreleased_.find(id);
  if (at != unreleased_.end() && at->second.shrink_at == acks_.front_number())
    at->second.marker = connection_.ledger()->shrink(at->second.marker, id);
}

void Inbound::wait_for_ledger(std::uint64_t number) {
  Ledger* ledger = connection_.ledger();
  if (ledger == nullptr) return;
  acks_.expect(number, 1);
  ledger->when_stored([this, number] { settle(number, Reason::kSuccess); });
}

void Inbound::settle(std::uint64_t number, Reason reason) {
  acks_.settle(number, reason);
  connection_.touch_output();
}

void Inbound::write_acks() {
  while (const wire::AckQueue::Entry* entry = acks_.ready()) {
    if (entry->type != wire::PacketType::kPubcomp) {
      if (!is_failure(entry->ack.reason)) {
        ++unreported_[Count::kConfirm];
        if (entry->type == wire::PacketType::kPubrec) shrink_marker(entry->ack.id);
      } else if (!prepare_failure(*entry)) {
        break;
      }
    }
    wire::write_ack(connection_.output().buffer(), connection_.agreed().version, entry->type,
                    entry->ack);
    acks_.pop();
  }
  if (holds_input_ && acks_.size() < connection_.options().receive_max) {
    holds_input_ = false;
    connection_.release_input();
  }
}

bool Inbound::prepare_failure(const wire::AckQueue::Entry& entry) {
  const Reason reason = entry.ack.reason;
  const bool can_say_so = connection_.agreed().version == wire::Version::k5;
  // The id is free after a failure. An older client repeats the message instead. If only the
  // retained store has refused that message, its queues must not get it again.
  const bool frees_id = can_say_so || reason == Reason::kImplementationError;
  if (entry.type == wire::PacketType::kPubrec && frees_id && forget(entry.ack.id)) {
    wait_for_ledger(acks_.front_number());
    if (entry.waits > 0) return false;
  }
  if (can_say_so || reason == Reason::kNotAuthorized) return true;
  if (!std::exchange(has_failed_, true)) {
    connection_.later([this, reason] {
      connection_.fail(reason, reason == Reason::kImplementationError
                                   ? "a queue or a content rule has refused a message"
                                   : "a retained message exceeds a limit, or cannot be stored");
    });
  }
  return false;
}

void Inbound::pass_on_counts() {
  if (unreported_ == Counts()) return;
  counts_ += unreported_;
  protocol_totals_of(connection_.loop(), connection_.client_protocol())
      .add_published(unreported_, wants_acks_);
  connections_of(connection_.loop())
      .counters()
      .add_published(connection_.client().vhost_name(), connection_.options().exchange,
                     std::exchange(unreported_, {}), wants_acks_);
}

void Inbound::report(ChannelState* state) {
  pass_on_counts();
  state->counts += counts_;
  state->confirms = wants_acks_;
  state->unconfirmed = acks_.size();
  state->exchanges.insert(connection_.options().exchange);
  for (const RouteCache::Entry& cached : incoming_.route_cache().entries())
    state->queues.insert(cached.queues.begin(), cached.queues.end());
}

}  // namespace leveret::server::mqtt
