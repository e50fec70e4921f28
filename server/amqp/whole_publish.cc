#include "protocol/whole_publish.h"

#include "server/amqp/channel.h"
#include "server/amqp/message_frames.h"
#include "server/amqp/session.h"

// A basic.publish that came in one piece and is like the one before it: the short way to its
// queues.
namespace leveret::server {

bool Session::take_whole_publish(std::string_view* input) {
  protocol::WholePublish publish;
  if (!protocol::cut_whole_publish(*input, fsm_.frame_max(), &publish)) return false;
  auto* channel = static_cast<Channel*>(fsm_.ready_context(publish.channel));
  if (channel == nullptr || !channel->on_whole_publish(publish)) return false;
  input->remove_prefix(publish.bytes);
  return true;
}

bool Channel::on_whole_publish(const protocol::WholePublish& publish) {
  if (mode_ == Mode::kTransaction ||
      !memo_.matches(publish.args, publish.properties, route_versions()) ||
      publish.body.size() > session_.settings().limits.max_message_size) {
    return false;
  }
  session_.note_publish(publish.body.size());
  if (relay(publish)) {
    if (mode_ == Mode::kConfirm) settle_publish(confirms_.add(1), true);
    return true;
  }
  queue::Message::Parts parts = memo_.parts();
  parts.body_size = publish.body.size();
  hand_out(
      queue::Message::from_frames({publish.names(), publish.content, publish.header_size}, parts),
      memo_.queues());
  return true;
}

bool Channel::relay(const protocol::WholePublish& publish) {
  Loop& loop = session_.loop();
  const QueueId& id = memo_.queues().front();
  if (memo_.queues().size() != 1 || id.loop != loop.index()) return false;
  QueueHost* host = loop.find_queue(id);
  ConsumerLink* link = host == nullptr ? nullptr : host->relay_target();
  if (link == nullptr) return false;
  Channel& to = *link->local->channel;
  if (!may_relay_frames(publish, to.session_.frame_max())) return false;
  host->relayed();
  const std::size_t size_before = to.session_.output().size();
  write_relayed_frames(to.session_.output(), to.id_, publish,
                       DeliverStart{link->local->tag, ++to.last_delivery_tag_, false});
  to.session_.note_delivery(size_before);
  if (to.session_.output_full()) {
    to.session_.remember_paused(id, link->id);
    host->pause(link->id, kPausedByOutput);
  }
  return true;
}

}  // namespace leveret::server
