#pragma once

#include <memory>
#include <string>

#include "config/model/federation_settings.h"
#include "protocol/base/ids.h"

namespace leveret::server {

// Everything that defines one federation link. A link whose plan changes is replaced.
struct LinkPlan {
  const config::UpstreamSettings& settings() const { return upstream->settings; }
  bool is_queue() const { return exchange_type.empty(); }
  // Of the exchange or queue on the upstream.
  std::string upstream_name() const {
    return (is_queue() ? settings().queue : settings().exchange).value_or(name);
  }
  std::string consumer_tag() const {
    return settings().consumer_tag.value_or("federation-link-" + upstream->parameter.name);
  }
  // The queue that an exchange link has on the upstream, named as RabbitMQ names it.
  std::string link_queue(const std::string& upstream_vhost) const;
  // Identifies the link within its vhost, and sorts by kind, name and upstream.
  std::string key() const;
  std::string id() const;
  // For the log.
  std::string description() const;
  bool operator==(const LinkPlan& other) const;

  std::shared_ptr<const config::SelectedUpstream> upstream = {};
  std::string policy = {};
  std::string cluster_name = {};  // of this broker
  // The federated exchange or queue.
  std::string vhost = {};
  std::string name = {};
  std::string arguments = {};
  std::string exchange_type = {};  // empty for a queue
  QueueId queue_id = {};
  bool durable = true;
  bool auto_delete = false;

  bool is_stopped = false;  // the link is listed, but does not connect
};

}  // namespace leveret::server
