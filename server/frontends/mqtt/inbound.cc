#include "server/frontends/mqtt/inbound.h"

#include <utility>

#include "protocol/limits.h"
#include "protocol/mqtt/encoder.h"
#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/sys_topics.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {
namespace {

const char* failure_text(Reason reason) {
  return reason == Reason::kImplementationError
             ? "a queue or a content rule has refused a message"
             : "a retained message exceeds a limit, or a message cannot be stored";
}

void log_first_drop(const MqttConnection& connection, LogArea area, std::string_view why) {
  log_of(area).warn(
      "connection {} (MQTT client '{}'): a message is dropped, and further ones are not logged: {}",
      connection.name(), connection.client_id(), why);
}

}  // namespace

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
    : connection_(connection),
      incoming_(connection, connection.channel().counts(), connection.publisher_terms()) {}

bool Inbound::on_publish(wire::Publish publish) {
  if (!resolve_alias(&publish)) return false;
  if (publish.topic.size() > protocol::kShortStringMax) [[unlikely]]
    return refuse_long_topic(publish);
  if (must_wait(publish)) return false;
  if (is_sys_topic(publish.topic)) [[unlikely]] {
    drop_sys_message(publish);
    return true;
  }
  const Agreement& agreed = connection_.agreed();
  const config::MqttSettings& options = connection_.options();
  Provenance provenance;
  if (agreed.is_bridge || connection_.subscriptions().has_no_local())
    provenance.origin = connection_.client_id();
  provenance.with_packet_id = publish.qos == 2 && agreed.is_stored;
  if (!publish.properties.empty()) provenance.wall_ms = connection_.loop().wall_ms();
  const std::string_view key = agreed.style.to_key(publish.topic, &key_);
  provenance.meets_dotted_filter = meets_dotted_filter(
      connection_.client().vhost()->routes->tables(), options.exchange, publish.topic, key);
  const std::string_view properties =
      to_amqp_properties(publish, agreed.style, provenance, &properties_);
  incoming_.begin(options.exchange, key, false);
  queue::Message::Parts parts;
  if (const auto error = incoming_.check(properties, publish.payload.size(), "", &parts)) {
    refuse(publish, *error);
    return true;
  }

  const auto earlier = publish.qos == 2 ? unreleased_.find(publish.id) : unreleased_.end();
  const bool is_repeated = earlier != unreleased_.end();
  if (publish.qos == 2 && !is_repeated && agreed.version == wire::Version::k5 &&
      unreleased_here_ >= options.receive_max) {
    connection_.fail(Reason::kReceiveMaximumExceeded,
                     "more QoS 2 messages await their PUBREL than mqtt.receive_max allows");
    return true;
  }
  queue::MessageRef message = queue::Message::create(parts, publish.payload);
  if (incoming_.pauses_for_deletion(message, [](const auto&) {})) return false;
  std::uint64_t number = 0;
  if (publish.qos > 0) {
    incoming_.set_confirming(true);
    const auto type = publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec;
    number = acks_.add({type, {publish.id}});
  }
  // A crash may have kept the packet id and lost the retained message, which has another store.
  // Once that store has it, a repetition must not replace a newer value.
  if (publish.retain && (!is_repeated || std::exchange(earlier->second.must_retain, false))) {
    if (is_repeated) earlier->second.shrink_at = number;
    retain(publish, message, number);
  }
  if (is_repeated) {
    incoming_.charge(parts.body_size);
    wait_for_ledger(number);
  }
  const Reason reason =
      is_repeated ? Reason::kSuccess : submit(publish, std::move(message), number);
  if (number != 0) settle(number, reason);
  return true;
}

bool Inbound::resolve_alias(wire::Publish* publish) {
  if (publish->alias == 0) return true;
  if (publish->alias > connection_.options().topic_alias_max) {
    connection_.fail(Reason::kTopicAliasInvalid, "a topic alias exceeds mqtt.topic_alias_max");
    return false;
  }
  if (aliases_.size() < publish->alias) aliases_.resize(publish->alias);
  std::string& topic = aliases_[publish->alias - 1U];
  // One byte beyond the limit is enough to refuse each later use of the alias.
  if (!publish->topic.empty()) topic = publish->topic.substr(0, protocol::kShortStringMax + 1);
  publish->topic = topic;
  if (topic.empty()) connection_.fail(Reason::kProtocolError, "a topic alias has not been set");
  return !topic.empty();
}

bool Inbound::holds_for_acks() {
  if (acks_.size() < connection_.options().receive_max) return false;
  connection_.hold_input(Pause::kOutcomes);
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
  return publish.retain && holds_for_retained(publish.topic);
}

bool Inbound::holds_for_retained(std::string_view topic) {
  RetainedMessages& store = retained_of(connection_.loop());
  const auto retry = connection_.if_open([this] { connection_.release_input(Pause::kRetained); });
  if (store.is_congested()) {
    store.when_ready(retry);
  } else if (store.order().claim(connection_.client().vhost_name(),
                                 connection_.agreed().style.to_key(topic, &key_), retry)) {
    return false;
  }
  connection_.hold_input(Pause::kRetained);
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
  if (!std::exchange(has_logged_refusal_, true))
    log_first_drop(connection_, is_denied ? LogArea::kAuth : LogArea::kConnection, error.text);
  if (publish.qos == 0 || connection_.agreed().version != wire::Version::k5)
    incoming_.count_lost("the MQTT client may not publish to the topic");
  if (publish.qos == 0) return;
  const auto type = publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec;
  acks_.add({type, {publish.id, reason}}, /*outcomes=*/0);
}

// A bridge is not disconnected, because it would repeat the message and never get to the next one.
bool Inbound::refuse_long_topic(const wire::Publish& publish) {
  const Agreement& agreed = connection_.agreed();
  const bool can_report = publish.qos > 0 && agreed.version == wire::Version::k5;
  if (can_report && holds_for_acks()) return false;
  incoming_.begin(connection_.options().exchange, "", false);
  incoming_.charge(publish.payload.size());
  // A reason code does not reach the publisher behind a bridge, so the loss is always counted.
  incoming_.count_lost("an MQTT topic was longer than 255 bytes");
  const auto text = [&publish] {
    return fmt::format("the topic '{:.60}...' exceeds the limit of 255 bytes", publish.topic);
  };
  if (!can_report && !agreed.is_bridge && !agreed.has_bridge_will) {
    connection_.fail(Reason::kTopicNameInvalid, text());
    return true;
  }
  if (!std::exchange(has_logged_refusal_, true))
    log_first_drop(connection_, LogArea::kConnection, text());
  // Before MQTT 5, any acknowledgement means success.
  if (!can_report) return true;
  const auto type = publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec;
  acks_.add({type, {publish.id, Reason::kTopicNameInvalid}}, /*outcomes=*/0);
  return true;
}

// The connection stays open whatever the user's permissions are, because bridges publish here.
void Inbound::drop_sys_message(const wire::Publish& publish) {
  const bool is_expected = is_bridge_state(publish.topic);
  if (!is_expected && !std::exchange(has_logged_refusal_, true))
    log_first_drop(connection_, LogArea::kAuth, kSysRefusalText);
  incoming_.charge(publish.payload.size());
  if (publish.qos == 0) return;
  const auto type = publish.qos == 1 ? wire::PacketType::kPuback : wire::PacketType::kPubrec;
  const Reason reason = is_expected ? Reason::kNoMatchingSubscribers : Reason::kNotAuthorized;
  acks_.add({type, {publish.id, reason}}, /*outcomes=*/0);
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
           message, publish.qos, std::move(done), /*alias=*/publish.topic);
}

Reason Inbound::submit(const wire::Publish& publish, queue::MessageRef message,
                       std::uint64_t number) {
  Ledger* ledger = publish.qos == 2 ? connection_.ledger() : nullptr;
  const MessageSeq marker = ledger == nullptr ? MessageSeq() : ledger->last_marker();
  const bool shrinks = ledger != nullptr && (publish.retain || Ledger::is_large(*message));
  Reason reason = Reason::kSuccess;
  incoming_.submit(
      std::move(message),
      [&](const protocol::AmqpError& error) {
        reason = reason_for(error);
        if (publish.qos > 0) return;
        incoming_.count_lost(reason == Reason::kQuotaExceeded
                                 ? "the disk is full"
                                 : "the content rules exceed the work limit");
      },
      [&](RoutedPublish& routed) {
        if (ledger != nullptr) routed.ledger = &ledger->id();
        return number;
      },
      [&](const Submitted& result) {
        if (!result.is_routed) reason = Reason::kNoMatchingSubscribers;
        if (result.refused) reason = Reason::kImplementationError;
        if (number != 0) acks_.expect(number, result.outcomes);
        if (publish.qos != 2) return;
        Unreleased& added = unreleased_[publish.id];
        ++unreleased_here_;
        if (ledger != nullptr && ledger->last_marker() != marker)
          added = {.marker = ledger->last_marker(), .shrink_at = shrinks ? number : 0};
      });
  return reason;
}

bool Inbound::on_pubrel(std::uint16_t id) {
  if (holds_for_acks()) return false;
  const std::uint64_t number = acks_.add({wire::PacketType::kPubcomp, {id}});
  const bool was_known = forget(id);
  // The client reuses the id after PUBCOMP. If a crash brought the marker back, the next message
  // with that id would be dropped. An earlier connection may have begun the removal.
  wait_for_ledger(number);
  settle(number, was_known ? Reason::kSuccess : Reason::kPacketIdNotFound);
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
    at->second.marker = connection_.ledger()->shrink(at->second.marker, id, /*must_retain=*/false);
}

void Inbound::wait_for_ledger(std::uint64_t number) {
  Ledger* ledger = connection_.ledger();
  if (ledger == nullptr) return;
  acks_.expect(number, 1);
  ledger->when_stored([this, number] { settle(number, Reason::kSuccess); });
}

void Inbound::settle(std::uint64_t number, Reason reason) {
  Reason& reported = acks_.settle(number).ack.reason;
  if (reason != Reason::kSuccess && !is_failure(reported)) reported = reason;
  connection_.touch_output();
}

void Inbound::write_acks() {
  while (const Answer* entry = acks_.ready()) {
    if (entry->type != wire::PacketType::kPubcomp) {
      if (!is_failure(entry->ack.reason)) {
        incoming_.count_confirmed(1);
        if (entry->type == wire::PacketType::kPubrec) shrink_marker(entry->ack.id);
      } else if (!prepare_failure(*entry)) {
        break;
      }
    }
    wire::write_ack(connection_.output().buffer(), connection_.agreed().version, entry->type,
                    entry->ack);
    acks_.pop();
  }
  if (acks_.size() < connection_.options().receive_max) connection_.release_input(Pause::kOutcomes);
}

bool Inbound::prepare_failure(const Answer& entry) {
  const Reason reason = entry.ack.reason;
  const bool can_say_so = connection_.agreed().version == wire::Version::k5;
  // The id is free after a failure. An older client repeats the message instead. If only the
  // retained store has refused that message, its queues must not get it again.
  const bool frees_id = can_say_so || reason == Reason::kImplementationError;
  if (entry.type == wire::PacketType::kPubrec && frees_id && forget(entry.ack.id)) {
    wait_for_ledger(acks_.front_number());
    if (acks_.ready() == nullptr) return false;
  }
  if (can_say_so && !std::exchange(has_logged_refusal_, true)) {
    log_of(LogArea::kConnection)
        .warn(
            "connection {} (MQTT client '{}'): a message is refused, and further ones are not "
            "logged: {}",
            connection_.name(), connection_.client_id(), failure_text(reason));
  }
  if (can_say_so || reason == Reason::kNotAuthorized) return true;
  if (!std::exchange(has_failed_, true)) {
    connection_.later([this, reason] { connection_.fail(reason, failure_text(reason)); });
  }
  return false;
}

void Inbound::report(ChannelState* state) {
  incoming_.report(state);
  state->unconfirmed = acks_.size();
}

}  // namespace leveret::server::mqtt
