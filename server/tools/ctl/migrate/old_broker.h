#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/links/amqp_client/amqp_client.h"
#include "server/tools/ctl/migrate/queue_facts.h"
#include "server/tools/ctl/migrate/settings.h"
#include "server/tools/ctl/migrate/stream_end.h"

namespace leveret::ctl::migration {

// The broker that is being replaced. This class only reads from it. The management API gives the
// lists, and AMQP gives the figures that must not be stale. Functions throw Outage or Failure, and
// those that use AMQP also throw server::AmqpRefusal.
class OldBroker {
 public:
  struct Depth {
    std::int64_t ready = 0;  // of a stream: approximate
    std::int64_t consumers = 0;
  };

  // Logs in to the management API. `settings` must outlive this object.
  explicit OldBroker(const Settings& settings);
  OldBroker(const OldBroker&) = delete;
  OldBroker& operator=(const OldBroker&) = delete;
  ~OldBroker() { disconnect(); }

  // `path` is below /api.
  JsonFields get(const std::string& path) const;
  // Without the rows of vhosts that --vhost leaves out.
  Rows list(const std::string& path) const;
  bool includes(const JsonFields& row) const;

  const JsonFields& overview() const { return overview_; }
  bool is_leveret() const { return overview_.text_or("product_name") == "Leveret"; }
  // The same for every address and node of the broker.
  const std::string& cluster_id() const { return cluster_id_; }
  const Url& amqp_url() const { return amqp_; }
  // The `src-uri` of a shovel. It holds the password.
  std::string shovel_uri(const std::string& vhost) const;

  ClusterNodes nodes() const;
  std::vector<QueueFacts> queues() const;
  // The connections that are open now, apart from those of this object.
  std::int64_t count_other_connections() const;
  // The connections that are not the migration's, as the statistics have them.
  Rows clients() const;
  // Waits until the management API lists an AMQP connection of this name, and so proves that the
  // connection leads to the same broker. False: it did not appear. Without statistics the list
  // lacks these names, and any connection of the user counts that is not among `earlier`.
  bool await_connection(const std::string& name, const std::set<std::string>& earlier = {}) const;
  // The addresses by which the management API knows the open connections.
  std::set<std::string> connection_addresses() const;
  // The name of this object's AMQP connections.
  const std::string& connection_name() const { return connection_name_; }

  void connect(const std::string& vhost);
  Depth depth(const QueueName& queue);
  StreamEnd stream_end(const QueueName& stream);
  // The messages that an x-delayed-message exchange holds. Empty: the broker does not tell.
  std::optional<std::int64_t> delayed_messages(const JsonFields& exchange);
  // Whether the first message has the property `expiration`. The message is fetched and returned to
  // its place, which counts as a delivery.
  bool head_expires(const QueueName& queue);
  void disconnect();
  void disconnect(const std::string& vhost);
  bool is_connected(const std::string& vhost) const { return connections_.contains(vhost); }
  std::int64_t connection_count() const { return std::ssize(connections_); }
  // With more vhosts than this, one connection is closed before the next is opened.
  void limit_connections(std::int64_t most);

 private:
  std::string fetch_json(const std::string& path, int expected_status = 200) const;
  Url find_amqp_url() const;
  // For a broker whose overview names no listeners. Empty: no listener answers in AMQP.
  std::optional<std::uint16_t> probe_amqp_port(bool secure) const;
  // Opens the vhost's connection if necessary, and drops it if work() throws.
  void use(const std::string& vhost, const std::function<void(server::AmqpClient&)>& work);

  const Settings& settings_;
  std::shared_ptr<const server::TlsContext> tls_;
  JsonFields overview_;
  std::string cluster_id_, connection_name_;
  Url amqp_;
  std::map<std::string, server::AmqpClient> connections_;  // by vhost
  std::int64_t connections_max_ = INT64_MAX;
};

// The value of the global parameter internal_cluster_id among these, or empty.
std::string cluster_id_in(const Rows& global_parameters);

}  // namespace leveret::ctl::migration
