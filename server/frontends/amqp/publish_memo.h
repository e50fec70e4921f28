#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "exchange/route_event.h"
#include "protocol/base/ids.h"
#include "queue/message/message.h"
#include "server/core/clients/route_versions.h"

namespace leveret::server {

// The last publish of a channel and where it went. The next one that has the same method arguments
// and properties, byte for byte, goes there, too, without being looked at again. Holds only for the
// route snapshot and the permissions it was found under.
class PublishMemo {
 public:
  bool matches(std::string_view args, std::string_view properties,
               const RouteVersions& versions) const {
    return versions == versions_ && args == args_ && properties == properties_;
  }
  // As matches(), for a route that has events. Such a route never satisfies matches(), so that the
  // usual publish does not have to look for events.
  bool matches_with_events(std::string_view args, std::string_view properties,
                           const RouteVersions& versions) const {
    return versions == versions_with_events_ && args == args_ && properties == properties_;
  }
  // More queues than this cost more than what is saved.
  static constexpr std::size_t kQueuesMax = 128;

  // `message`: one that was published with the properties it has.
  void put(const queue::Message& message, bool mandatory, const RouteVersions& versions,
           const std::vector<QueueId>& queues, const exchange::RouteEvents& events = {});

  void forget() { versions_ = versions_with_events_ = {}; }
  // For the next message; body_size is to be set. Views into this.
  queue::Message::Parts parts() const;
  const std::vector<QueueId>& queues() const { return queues_; }
  // REQUIRES: matches_with_events().
  const exchange::RouteEvents& events() const { return events_; }

 private:
  RouteVersions versions_;  // access 0: nothing was put
  std::string args_;
  std::string properties_;
  std::uint8_t exchange_size_ = 0;
  std::uint8_t key_size_ = 0;
  bool persistent_ = false;
  std::uint8_t priority_ = 0;
  std::int64_t expiration_ms_ = -1;
  std::vector<QueueId> queues_;
  RouteVersions versions_with_events_;  // set instead of versions_
  exchange::RouteEvents events_;
};

}  // namespace leveret::server
