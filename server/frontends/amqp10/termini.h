#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "protocol/amqp10/performatives.h"
#include "server/core/clients/client_context.h"
#include "server/core/clients/client_details.h"

// What the source or target of a link means, and what is declared and deleted for it.
//
// The functions run on the connection's loop. Their callbacks run as those of ClientContext do.
// They wait for the auth service by themselves, and never throw PermissionUnknown. In their errors,
// ReplyCode::kSyntaxError stands for amqp:invalid-field.
namespace leveret::server::amqp10 {

// A queue that is deleted together with a link.
struct OwnedQueue {
  std::string name;  // empty: there is none
  // A durable subscription is deleted only when the client closes its link.
  bool is_durable = false;
  bool is_shared = false;  // It stays while it has other consumers.
};

// For the end of a link, after its consumer is cancelled. An error belongs in the broker's detach.
void release_queue(Connection& connection, const OwnedQueue& queue, bool closed,
                   Callback<ErrorResult> then);

struct MessageRoute {
  std::string exchange;
  std::string routing_key;
  // JMS treats the outcome `released` as a failure, but a topic need not have subscribers.
  bool accepts_unroutable = false;
  // The routing key is a JMS queue, which is declared if it is missing; see declare_jms_queue().
  bool declares_queue = false;
};

struct ResolvedTarget {
  enum class Kind : std::uint8_t {
    kQueue,  // route.routing_key is its name
    kExchange,
    kBySubject,  // the subject of each message is its routing key
    kAnonymous,  // see find_message_route()
  };

  ErrorResult error;
  Kind kind = Kind::kAnonymous;
  MessageRoute route = {};
  OwnedQueue owned = {};
  // For the broker's attach. Its views are valid only during the callback.
  protocol::amqp10::Target answer = {};
};

// Checks that the queue or exchange exists, and that the user may write to the exchange.
void resolve_target(Connection& connection, const protocol::amqp10::Attach& attach,
                    Callback<ResolvedTarget> then);

// For a message on an anonymous link. It checks only the form of the address. `annotations` is the
// map of message annotations, or null.
ErrorResult find_message_route(std::optional<std::string_view> to, std::string_view subject,
                               const protocol::amqp10::Value& annotations, MessageRoute* route);

// Does what the attach of a JMS producer for that queue would do. A JMSContext has only anonymous
// producers.
void declare_jms_queue(Connection& connection, std::string_view address,
                       Callback<ErrorResult> then);

struct ResolvedSource {
  ErrorResult error;
  std::optional<ReadableQueue> queue = {};
  // These three are for the consumer. The arguments include all filters.
  std::string arguments = {};
  bool exclusive = false;
  std::shared_ptr<const exchange::Binding> topic = {};
  OwnedQueue owned = {};
  std::vector<Amqp10Details::Filter> filters = {};
  // For the broker's attach; see answer().
  std::string encoded_answer = {};

  // A view of `encoded_answer`. Its outcomes and default outcome are as the client has sent them.
  protocol::amqp10::Source answer() const;
};

// Neither for direct reply-to nor for the management node. `container_id` is the client's.
void resolve_source(Connection& connection, const protocol::amqp10::Attach& attach,
                    std::string_view container_id, Callback<ResolvedSource> then);

// Whether a receiver asks to see the messages of a queue without consuming them.
bool asks_to_browse(const protocol::amqp10::Attach& attach);

}  // namespace leveret::server::amqp10
