#include "server/frontends/mqtt/will.h"

#include <utility>

#include "server/core/retained/retained_messages.h"
#include "server/frontends/mqtt/client_ids.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {

WillPublisher::WillPublisher(Loop& loop, WillOwner owner, Will will)
    : Connection(loop, next_internal_connection_id(), ConnectionKind::kRequest),
      owner_(std::move(owner)),
      will_(std::move(will)) {
  client().set_identity(owner_.identity);
  client().set_client_id(owner_.client_id);
}

void WillPublisher::start() {
  if (!client().find_vhost(owner_.vhost)) return publish_and_end();
  access_monitor().refresh();
  loop().loops().stopping() ? publish_now() : go_on();
}

void WillPublisher::go_on() {
  if (has_ended() || is_paused()) return;
  client().throttle().set_alarm(!connections_of(loop()).alarm().empty());
  if (client().throttle().admit_message() != PublishThrottle::Verdict::kPass) return;
  access_monitor().load_rights(owner_.vhost);
  with_permissions([this] { publish_and_end(); }, [this] { publish_now(); });
}

void WillPublisher::publish_now() {
  if (has_ended()) return;
  if (owner_.identity.source == Identity::Source::kService)
    client().set_identity(Identity::local(owner_.identity.name));
  access_monitor().load_rights(owner_.vhost);
  publish_and_end();
}

void WillPublisher::publish_and_end() {
  if (client().find_vhost(owner_.vhost)) publish();
  loop().part<ClientIds>().forget_will({owner_.vhost, owner_.client_id});
  // The control loop does not know of this connection, and is not told of one that is closed.
  enter_phase(Phase::kClosed);
  finish();
}

void WillPublisher::publish() {
  Counts counts;
  IncomingPublish incoming(*this, counts, owner_.terms);
  const auto drop = [&](std::string_view why) {
    log_of(LogArea::kConnection)
        .warn("the will of MQTT client '{}' is dropped: {}", owner_.client_id, why);
    incoming.count_lost("an MQTT will was refused");
  };
  std::string scratch;
  incoming.begin(owner_.exchange, owner_.style.to_key(will_.topic, &scratch), /*mandatory=*/false);
  if (client().rights() == nullptr) return drop("its user has lost access to the vhost");
  const std::string_view properties =
      to_amqp_properties(will_.as_publish(), owner_.style, {.wall_ms = loop().wall_ms()}, &scratch);
  queue::Message::Parts parts;
  if (const auto error = incoming.check(properties, will_.payload.size(), "", &parts))
    return drop(error->text);
  const queue::MessageRef message = queue::Message::create(parts, will_.payload);
  if (will_.retain)
    retained_of(loop()).put(owner_.vhost, owner_.style.normalized(will_.topic), message, will_.qos);
  incoming.submit(
      message, [&](const protocol::AmqpError& error) { drop(error.text); },
      [](const RoutedPublish&) { return 0U; },
      [&](const Submitted&) { incoming.pass_on_counts(); });
}

}  // namespace leveret::server::mqtt
