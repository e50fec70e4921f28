#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include "queue/command_types.h"
#include "server/core/clients/client_context.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

class RequestConnection;

struct PublishRequest {
  std::string exchange;
  std::string routing_key;
  std::string properties;  // encoded as in AMQP 0-9-1
  std::string body;
  bool mandatory = false;
};

struct PublishResult {
  ErrorResult error;
  bool routed = true;
  bool refused = false;  // by a queue
};

// The broker has refused an operation. what() is the reply text that an AMQP client would get.
struct OperationRefused : std::runtime_error {
  explicit OperationRefused(const protocol::AmqpError& error)
      : std::runtime_error(protocol::reply_text(error)), code(error.code) {}

  protocol::ReplyCode code;
};

// A ClientContext for a thread that may block, such as a worker of the management API. Its user
// gets the same checks and rate limits as on an AMQP channel.
//
// Every function throws OperationRefused; TimedOut if the broker does not answer in time, and then
// the operation may still take effect; or std::runtime_error if the broker stops.
class BlockingClient {
 public:
  // `host`: where the user is, for the auth service. `timeout` applies to each operation.
  BlockingClient(Loops& loops, const Identity& user, const std::string& host,
                 const std::string& vhost, std::chrono::milliseconds timeout);
  BlockingClient(const BlockingClient&) = delete;
  BlockingClient& operator=(const BlockingClient&) = delete;
  // Requeues the messages of get() unless they were settled.
  ~BlockingClient();

  void declare_exchange(const ExchangeDeclaration& wanted);
  void delete_exchange(const std::string& name, bool if_unused);
  void change_binding(const exchange::Binding& binding, bool add);
  // For a binding of a router; see server::replace_binding(). The user must be allowed to unbind
  // `old` and to bind `wanted`.
  void replace_binding(const exchange::Binding& old, const exchange::Binding& wanted);
  void declare_queue(const QueueDeclaration& wanted);
  // These two return the number of ready messages that were removed.
  std::uint64_t delete_queue(const DeleteQueue& wanted);
  std::uint64_t purge_queue(const std::string& name, bool keep);
  void pause_queue(const std::string& name, bool paused);
  // Returns when the message is confirmed or refused.
  PublishResult publish(PublishRequest request);
  // Empty: the queue has no message. All calls must name the same queue.
  std::optional<queue::Got> get(const std::string& queue);
  // Settles all messages of get(). Nothing else can be called afterwards.
  void settle_and_close(SettleKind kind);

 private:
  struct CloseNotice;
  template <typename Result>
  using Operation = std::function<void(RequestConnection&, const Callback<Result>&)>;

  // Runs the operation on the connection's loop, and waits for its result.
  template <typename Result>
  Result call(Operation<Result> operation);
  void abort();

  const ConnectionId id_;
  Loop& loop_;
  const std::chrono::milliseconds timeout_;
  const std::shared_ptr<CloseNotice> close_notice_;
  std::uint32_t frame_max_ = 0;
};

}  // namespace leveret::server
