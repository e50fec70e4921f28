#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "config/metadata/metadata_row.h"
#include "config/metadata/metadata_schema.h"
#include "config/model/definitions.h"

// Definitions as rows of the metadata store and back.
namespace leveret::config {

template <typename Definition>
struct Stored {
  Definition definition;
  Origin origin = Origin::kClient;
};

inline constexpr std::size_t kPreviousArgumentsMax = 16;

// What is stored of a queue beside its declaration.
struct QueueFlags {
  bool paused = false;  // by a request or by x-paused; policies do not count
  // False for a legacy queue: one declared by a release that had no message groups, retries or
  // pauses, no delivery limit on classic queues and no priorities on quorum queues.
  bool knows_redelivery_arguments = false;
  // The field tables that reloads have replaced, oldest first. Clients may still declare them.
  std::vector<std::string> previous_arguments = {};
};

struct StoredQueue {
  QueueDefinition definition;  // durable
  // Names the queue in the message store; from 1 on, and never given to another queue.
  std::uint64_t store_id = 0;
  Origin origin = Origin::kClient;
  QueueFlags flags = {};
};

// Everything the database holds, sorted by key. Exchanges and queues are durable. Bindings are
// left out, because a list of them can be larger than the routes; see decode_bindings().
struct StoredDefinitions {
  std::vector<Stored<VhostDefinition>> vhosts;
  std::vector<Stored<UserDefinition>> users;
  std::vector<Stored<PermissionDefinition>> permissions;
  std::vector<Stored<TopicPermissionDefinition>> topic_permissions;
  std::vector<Stored<ExchangeDefinition>> exchanges;
  std::vector<StoredQueue> queues;
  std::size_t configured_bindings = 0;  // how many the configuration file has made
  std::vector<Stored<PolicyDefinition>> policies;
  std::vector<Stored<PolicyDefinition>> operator_policies;
  std::vector<Stored<ParameterDefinition>> parameters;
};

// A row to put or to remove.
struct Change {
  Kind kind = Kind::kVhost;
  bool remove = false;
  Row row;  // a removal uses its key columns only
};

Change put_vhost(const VhostDefinition& vhost, Origin origin);
Change put_user(const UserDefinition& user, Origin origin);
Change put_permission(const PermissionDefinition& permission, Origin origin);
Change put_topic_permission(const TopicPermissionDefinition& permission, Origin origin);
// REQUIRES: durable.
Change put_exchange(const ExchangeDefinition& exchange, Origin origin);
Change put_queue(const QueueDefinition& queue, std::uint64_t store_id, Origin origin,
                 QueueFlags flags = {});
Change put_binding(const BindingDefinition& binding, Origin origin);
Change put_policy(const PolicyDefinition& policy, Origin origin);
Change put_operator_policy(const PolicyDefinition& policy, Origin origin);
Change put_parameter(const ParameterDefinition& parameter, Origin origin);
// The store_id in a row of the table of queues; 0: it has none.
std::int64_t store_id_of(const Row& queue);
// Turns put_X() into the removal of the same X.
Change removal(Change put);

// Rows that are sound but mean nothing to this version are left out, and named in *problems.
StoredDefinitions decode(const RowSource& rows, std::vector<std::string>* problems);
using BindingVisitor = std::function<void(const Stored<BindingDefinition>&)>;
// Skips the rows that decode() reports.
void decode_bindings(const RowSource& rows, const BindingVisitor& visit);

}  // namespace leveret::config
