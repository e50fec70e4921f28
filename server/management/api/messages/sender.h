#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "queue/message/message.h"
#include "server/core/rate_limits/publish_rates.h"
#include "server/management/api/call.h"

namespace leveret::server {

// Applies the permissions and rate limits of a publisher to messages that a request puts directly
// into a queue. It is used by the thread of the call.
class Sender {
 public:
  explicit Sender(Call& call) : call_(call) {}

  // Before each batch: reads permissions and rate limits again. Throws 401 if the user may no
  // longer write to the default exchange.
  void refresh();

  // The exchange and routing key that a message is to carry.
  struct Origin {
    std::string_view exchange, routing_key;
    bool is_claimed = false;  // taken from a header, which any client can write
  };
  bool may_publish_with(const Origin& origin);
  // Returns the message as this user may send it to the queue. It gets `origin` if the user may
  // publish with that exchange and key, and else the default exchange. The `user_id` of another
  // user is removed, unless this user is an administrator or an impersonator.
  queue::MessageRef prepare(const queue::MessageRef& message, Origin origin,
                            std::string_view queue);

  // Whether a batch of this size should take no further message, so that it stays within the burst
  // that the rate limits allow.
  bool is_batch_full(std::size_t messages, std::size_t body_bytes) const;
  // Charges a batch to the rate limits of user and vhost, and waits until they allow it. Throws
  // what Call::check_time() throws.
  void wait_for_rates(std::size_t messages, std::size_t body_bytes);

 private:
  struct ExchangeFacts {
    bool writable = false;
    bool internal = false;
    bool has_topics = false;
  };

  Call& call_;
  PublishBuckets of_user_, of_vhost_;
  std::map<std::string, ExchangeFacts, std::less<>> exchanges_;  // since refresh()
};

}  // namespace leveret::server
