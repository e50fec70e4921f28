#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "protocol/mqtt/topics.h"
#include "server/core/clients/access/access_check.h"
#include "server/core/clients/connection_state.h"
#include "server/frontends/mqtt/message_mapping.h"

namespace leveret::server::mqtt {

// Where the subscriptions of a session are bound. The views must outlive it.
struct SessionPlace {
  std::string_view exchange;
  TopicStyle style;
  std::string_view client_id;
};

// One subscription of a session. It is stored as a binding to the session's queue, whose arguments
// hold the filter and the options.
struct Subscription {
  // REQUIRES: the filter is valid.
  static Subscription make(std::string_view filter, const wire::SubscriptionOptions& options,
                           TopicStyle style);
  // Empty: somebody else has made the binding for another purpose.
  static std::optional<Subscription> restore(const exchange::Binding& binding,
                                             const SessionPlace& place);

  bool is_shared() const { return filter.starts_with("$share/"); }
  // `topic` is the message's exact topic, or empty if only its routing key counts.
  bool matches(std::string_view key, std::string_view topic, char separator) const {
    if (!topic.empty() && matches_topic(topic)) return true;
    return (topic.empty() || !is_exact) && wire::levels_match(levels, key, separator);
  }
  bool matches_topic(std::string_view topic) const;
  // The name of the queue of a shared subscription.
  std::string group_name() const;
  // False: a routing key or a queue name could not hold it.
  bool fits() const;
  exchange::Binding session_binding(const SessionPlace& place) const;
  // `imported`, or else session_binding().
  std::vector<exchange::Binding> stored_bindings(const SessionPlace& place) const;
  // From the exchange to the queue of a shared subscription.
  exchange::Binding group_binding(const SessionPlace& place) const;
  // The user's permission to read from the exchange with this filter. May throw PermissionUnknown.
  ErrorResult check_filter(const AccessCheck& access, const SessionPlace& place) const;

  std::string filter;  // as the client has sent it
  std::string levels;  // without "$share/GROUP/", and with the separator of routing keys
  wire::SubscriptionOptions options;
  bool is_exact = true;  // see exchange::MqttBinding
  // The result of check_filter() under the rights of that version. 0: it was not checked.
  bool is_allowed = false;
  std::uint64_t checked_version = 0;
  // The restored bindings if they differ from session_binding(), as those from RabbitMQ do.
  std::vector<exchange::Binding> imported = {};
  // Of a shared subscription, from the time that it begins to consume.
  ConsumerKey consumer = 0;
  // Earlier messages of the session's queue do not match, because retained ones would follow them.
  MessageSeq first_seq = {};
};

}  // namespace leveret::server::mqtt
