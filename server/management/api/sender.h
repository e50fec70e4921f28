#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "queue/message.h"
#include "server/core/rate_limits/publish_rates.h"
#include "server/management/api/call.h"

namespace leveret::server {

// Applies the rules for publishers to messages that a request puts straight into a queue of the
// vhost of its path. For the thread of the call.
class Sender {
 public:
  explicit Sender(Call& call) : call_(call) {}

  // Before each batch: reads permissions and rate limits again. Throws 401 if the user may no
  // longer write to the default exchange.
  void refresh();

  // Where a message says that it comes from.
  struct Origin {
    std::string_view exchange, routing_key;
    bool is_claimed = false;  // by a header, which any client may have written
  };
  // The message as this user may send it to the queue. It has that origin if the user could publish
  // with it, and else comes from the default exchange. The `user_id` of another user is removed,
  // unless this user is an administrator or an impersonator.
  queue::MessageRef prepare(const queue::MessageRef& message, Origin origin,
                            std::string_view queue);

  // Whether a batch of this size should take no further message, so that it stays within the burst
  // that the rate limits allow.
  bool is_enough(std::size_t messages, std::size_t body_bytes) const;
  // Charges a batch to the rate limits of user and vhost, and waits until they allow it. Throws
  // what Call::check_time() throws.
  void wait_for_rates(std::size_t messages, std::size_t body_bytes);

 private:
  struct ExchangeFacts {
    bool writable = false;
    bool internal = false;
    bool has_topics = false;
  };

  bool may_publish_with(const Origin& origin);

  Call& call_;
  PublishBuckets of_user_, of_vhost_;
  std::map<std::string, ExchangeFacts, std::less<>> exchanges_;  // since refresh()
};

}  // namespace leveret::server
