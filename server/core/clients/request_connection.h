#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "server/core/clients/blocking_client.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/incoming_publish.h"

namespace leveret::server {

// The connection of one HTTP request. It has no socket, and is neither listed nor counted. Its user
// is BlockingClient.
//
// Home loop: the one given. It never moves.
class RequestConnection final : public Connection {
 public:
  using OnClosed = std::function<void(const protocol::AmqpError&)>;

  // `on_closed` runs if the broker closes the connection.
  RequestConnection(Loop& loop, ConnectionId id, Peer peer, const Identity& user,
                    OnClosed on_closed);

  // Runs an operation of client(), and again whenever the auth service had to be asked.
  void run(const std::function<void()>& operation);
  // Waits for alarms and rate limits, publishes, and waits until the message is confirmed.
  void publish(PublishRequest request, Callback<PublishResult> then);
  // The message stays unacknowledged until settle().
  void get(const std::string& queue, Callback<GetResult> then);
  // Settles all messages of get().
  void settle(SettleKind kind);
  // Requeues what is not settled, and ends. then() runs when all of that has taken effect.
  void close(const std::function<void()>& then);
  // As close(), also in the middle of an operation, and without an answer.
  void abort();

  const Peer& peer() const override { return peer_; }
  void start() override {}
  void on_tick() override { access_monitor().on_tick(); }
  void on_alarm_changed() override;
  void close_by_server(const protocol::AmqpError& error) override;
  void on_published(const PublishedMail& mail) override;

 private:
  void go_on() override;
  void release_messages(LoopSet* loops) override;
  void submit(const PublishRequest& request);
  void submit_checked(const queue::MessageRef& message);
  void add_outcomes(std::int64_t change, bool refused);

  const Peer peer_;
  const OnClosed on_closed_;

  std::optional<PublishRequest> throttled_publish_;
  Callback<PublishResult> on_confirmed_;
  PublishResult publish_result_;
  std::int64_t outcomes_ = 0;  // that are still to come

  ClientConsumers gets_{*this, ChannelId()};
  IncomingPublish incoming_{*this, gets_.counts()};
  LoopSet queue_loops_;  // of the messages of get()
};

}  // namespace leveret::server
