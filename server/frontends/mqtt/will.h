#pragma once

#include <cstdint>
#include <string>

#include "server/core/auth/identity.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/frontends/mqtt/message_mapping.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// The message that the broker publishes for a client whose connection has ended abnormally.
struct Will {
  // A view of this object.
  wire::Publish as_publish() const {
    return {
        .topic = topic, .payload = payload, .properties = properties, .qos = qos, .retain = retain};
  }

  std::string topic;
  std::string payload;
  std::string properties;
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint32_t delay_s = 0;
};

// Who publishes a will, and where. It outlives the connection.
struct WillOwner {
  Identity identity;
  std::string vhost;
  std::string client_id;
  std::string exchange;
  wire::Version version = wire::Version::k311;
};

// Stands in for a client that has left, and publishes its will like any other message. It may wait
// for an alarm, a rate limit or the auth service, and ends when the message is durable. It never
// opens, so it is not listed or counted, and an expired token does not end it.
//
// Used on the loop of the client id, and not in the middle of a queue's command.
class WillPublisher final : public Connection {
 public:
  WillPublisher(Loop& loop, WillOwner owner, Will will);

  // Ends those waits. The answer that the auth service has given at CONNECT then counts. A
  // retained will may still wait a moment for other publishers of its topic.
  void publish_now();

  const Peer& peer() const override { return peer_; }
  void start() override;
  void on_tick() override {}
  void on_alarm_changed() override { go_on_later(); }
  void close_by_server(const protocol::AmqpError& error) override;
  void on_published(const PublishedMail& mail) override;

 private:
  void go_on() override;
  void release_messages(LoopSet* /*loops*/) override {}
  TopicStyle topic_style() const;
  void publish_if_permitted();
  void publish();
  // False: another loop has retained messages of the topic under way, and publish() runs again.
  bool claim_topic();
  void submit();
  void end_if_durable();

  const Peer peer_ = internal_peer(id(), "will");
  const WillOwner owner_;
  const Will will_;
  Counts counts_;
  IncomingPublish incoming_;
  std::int64_t outcomes_ = 0;  // that are still to come
  bool has_published_ = false;
  bool is_refused_ = false;  // by a queue
};

}  // namespace leveret::server::mqtt
