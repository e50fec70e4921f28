#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "protocol/mqtt/packets.h"
#include "server/frontends/mqtt/sys_topics.h"

namespace leveret::server::mqtt {

class MqttConnection;

// Sends the $SYS topics to one client, for as long as its user may monitor the broker. They go
// straight into the connection's output with QoS 0, so no exchange, queue or file ever has them.
//
// Lifetime: as long as its connection, from the first such subscription. Used on that loop.
class SysFeed {
 public:
  explicit SysFeed(MqttConnection& connection) : connection_(connection) {}

  // Sends nothing before a later loop iteration. `wants_current`: the subscription gets all its
  // values as retained messages, and not only the changes.
  void add(const std::string& filter, const protocol::mqtt::SubscriptionOptions& options,
           bool wants_current);
  void remove(const std::string& filter) { filters_.erase(filter); }

 private:
  struct Filter {
    protocol::mqtt::SubscriptionOptions options;
    bool wants_current = false;
  };
  struct Packet {
    const SysValues::value_type* value = nullptr;
    bool retain = false;
    std::vector<std::uint32_t> subscription_ids = {};  // 0 for a subscription without one
  };

  bool may_send() const;
  void request_sample();
  void schedule_update();
  void on_sample(const SysSample& sample);
  // These three may throw PermissionUnknown before they have any effect.
  void send(const SysSample& sample);
  std::vector<Packet> plan_packets(const SysValues& values) const;
  bool may_read(const std::string& topic) const;
  void write(const Packet& packet);

  MqttConnection& connection_;
  std::map<std::string, Filter, std::less<>> filters_;
  SysSample last_;        // null until one has been sent
  bool is_busy_ = false;  // it waits for a sample, or for the auth service
  bool has_timer_ = false;
};

}  // namespace leveret::server::mqtt
