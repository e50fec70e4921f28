#include "server/frontends/mqtt/will.h"

#include <utility>

#include "server/core/auth/login_policy.h"
#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/client_ids.h"
#include "server/frontends/mqtt/client_protocol.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {

WillPublisher::WillPublisher(Loop& loop, WillOwner owner, Will will)
    : Connection(loop, next_internal_connection_id(), ConnectionKind::kRequest),
      owner_(std::move(owner)),
      will_(std::move(will)),
      incoming_(*this, counts_,
                {.protocol = &client_protocol_of(owner_.version), .expects_unroutable = true}) {
  client().set_identity(owner_.identity);
  client().set_client_id(owner_.client_id);
}

void WillPublisher::start() {
  if (!client().find_vhost(owner_.vhost)) return publish();
  access_monitor().refresh();
  loop().loops().stopping() ? publish_now() : go_on();
}

void WillPublisher::go_on() {
  if (has_published_ || is_paused()) return;
  connections_of(loop()).update_throttle(*this);
  if (client().throttle().admit_message() != PublishThrottle::Verdict::kPass) return;
  access_monitor().load_rights(owner_.vhost);
  publish_if_permitted();
}

void WillPublisher::publish_if_permitted() {
  with_permissions([this] { publish(); }, [this] { publish_now(); });
}

void WillPublisher::publish_now() {
  if (has_published_) return;
  access_monitor().load_rights(owner_.vhost);
  // There is no time to ask. The permission was checked when the client connected.
  if (may_ask(client().rights())) {
    client().set_identity(Identity::local(owner_.identity.name));
    access_monitor().load_rights(owner_.vhost);
  }
  publish();
}

void WillPublisher::close_by_server(const protocol::AmqpError& /*error*/) {
  publish_now();
  end_if_durable();
}

void WillPublisher::on_published(const PublishedMail& mail) {
  if (mail.publish_seq == 0) return;
  is_refused_ |= !mail.accepted;
  --outcomes_;
  end_if_durable();
}

void WillPublisher::publish() {
  // The auth service may answer after publish_now().
  if (has_published_) return;
  if (client().find_vhost(owner_.vhost)) {
    if (will_.retain && !claim_topic()) return;
    submit();
  }
  has_published_ = true;
  loop().part<ClientIds>().note_publishing({owner_.vhost, owner_.client_id}, id());
  end_if_durable();
}

bool WillPublisher::claim_topic() {
  // Another loop may not answer in these two cases.
  if (loop().loops().stopping() || store_is_full(loop())) return true;
  if (is_paused(Pause::kRetained)) return false;
  const auto retry = [this, &here = loop(), self = id()] {
    if (connections_of(here).find(self) == nullptr) return;
    end_pause(Pause::kRetained);
    publish_if_permitted();
  };
  std::string scratch;
  if (retained_of(loop()).order().claim(owner_.vhost, topic_style().to_key(will_.topic, &scratch),
                                        retry))
    return true;
  hold_input(Pause::kRetained);
  return false;
}

void WillPublisher::end_if_durable() {
  // A broker that stops syncs its journal, but may not report that any more.
  if (has_ended() || !has_published_ || (outcomes_ > 0 && !loop().loops().stopping())) return;
  if (is_refused_) incoming_.count_lost("a queue has refused an MQTT will");
  loop().part<ClientIds>().note_published({owner_.vhost, owner_.client_id}, id());
  // The control loop does not know of this connection, and is not told of one that is closed.
  enter_phase(Phase::kClosed);
  finish();
}

TopicStyle WillPublisher::topic_style() const {
  const auto info = client().vhost()->routes->find_exchange(owner_.exchange);
  return {!info || info->type != exchange::ExchangeType::kMqttTopic, settings().mqtt};
}

void WillPublisher::submit() {
  const TopicStyle style = topic_style();
  const auto drop = [&](std::string_view why) {
    log_of(LogArea::kConnection)
        .warn("the will of MQTT client '{}' is dropped: {}", owner_.client_id, why);
    incoming_.count_lost("an MQTT will was refused");
  };
  std::string scratch;
  incoming_.begin(owner_.exchange, style.to_key(will_.topic, &scratch), /*mandatory=*/false);
  if (client().rights() == nullptr) return drop("its user has lost access to the vhost");
  const std::string ended =
      why_login_ended(loop().part<Users>(), owner_.identity, /*from_loopback=*/true);
  if (!ended.empty()) return drop(ended);
  // The session of the client may have a subscription with No Local.
  const Provenance provenance{.origin = owner_.client_id, .wall_ms = loop().wall_ms()};
  const std::string_view properties =
      to_amqp_properties(will_.as_publish(), style, provenance, &scratch);
  queue::Message::Parts parts;
  if (const auto error = incoming_.check(properties, will_.payload.size(), "", &parts))
    return drop(error->text);
  const queue::MessageRef message = queue::Message::create(parts, will_.payload);
  if (will_.retain) {
    retained_of(loop()).put(owner_.vhost, style.normalized(will_.topic), message, will_.qos, {},
                            /*alias=*/will_.topic);
  }
  incoming_.submit(
      message, [&](const protocol::AmqpError& error) { drop(error.text); },
      [](const RoutedPublish&) { return 1U; },
      [&](const Submitted& result) {
        outcomes_ += result.outcomes;
        is_refused_ |= result.refused;
        incoming_.pass_on_counts();
      });
}

}  // namespace leveret::server::mqtt
