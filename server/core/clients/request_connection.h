#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "server/core/clients/connection.h"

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
  // Waits for alarms and rate limits, publishes, and waits until the message is confirmed. So the
  // result has no outcomes left.
  void publish(ClientContext::PublishRequest request, Callback<ClientContext::PublishResult> then);
  // The message stays unacknowledged until settle(). All calls must name the same queue.
  void get(const std::string& queue, Callback<ClientContext::GetResult> then);
  // Settles all messages of get().
  void settle(SettleMail::Kind kind);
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
  void answer_publish_if_settled();

  const Peer peer_;
  const OnClosed on_closed_;

  std::optional<ClientContext::PublishRequest> throttled_publish_;
  Callback<ClientContext::PublishResult> on_confirmed_;
  ClientContext::PublishResult publish_result_;

  QueueId queue_;
  std::vector<MessageSeq> unacked_;
  std::uint64_t last_message_bytes_ = 0;
  LoopSet settled_on_;
};

}  // namespace leveret::server
