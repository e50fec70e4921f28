#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/auth/identity.h"
#include "server/core/clients/access/access_check.h"
#include "server/core/clients/client_objects.h"
#include "server/core/clients/connection_state.h"
#include "server/core/clients/publish/publish_throttle.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {

class Connection;

template <typename Result>
using Callback = std::function<void(const Result&)>;

// A queue that a client has been allowed to read. Only ClientContext can make one, so nothing can
// be consumed without the permission check.
class ReadableQueue {
 public:
  const QueueId& id() const { return id_; }
  const std::string& name() const { return name_; }

 private:
  friend class ClientConsumers;
  friend class ClientContext;
  ReadableQueue(const QueueId& id, std::string name, std::uint64_t rights_version)
      : id_(id), name_(std::move(name)), rights_version_(rights_version) {}

  QueueId id_;
  std::string name_;
  std::uint64_t rights_version_;
};

// Who a client is, which vhost it uses, what it may do there and how fast; and the operations that
// it can ask of the broker, whatever its protocol. A front end decodes a request, calls one of
// these functions, and encodes the result. Messages pass through IncomingPublish and
// ClientConsumers.
//
// Each operation calls `then` once, on the connection's loop, at once or later. The connection
// handles no other request meanwhile. If the connection ends first, `then` is not called. For a
// user of the auth service, an operation may throw PermissionUnknown before it has any effect; see
// Connection::with_permissions(). Errors carry AMQP's codes, which other protocols map to their
// own.
//
// Lifetime: a member of its connection, and used on that connection's loop.
class ClientContext {
 public:
  ClientContext(Connection& connection, ConnectionId id)
      : connection_(connection), throttle_(id), objects_(connection) {}

  const Identity& identity() const { return identity_; }
  const std::string& user() const { return identity_.name; }
  // For a user_id that is not user().
  bool may_use_user_id(std::string_view name) const {
    return may_impersonate_ || (!name.empty() && name == identity_.given_name);
  }
  bool is_own_user() const { return identity_.source == Identity::Source::kOwn; }
  // Whether it may read, purge or delete the queue leveret.discarded, given the permissions.
  bool may_use_discarded() const;
  // What the client calls its connection. It may be empty.
  const std::string& client_name() const { return client_name_; }
  TracedClient traced_as(std::uint16_t channel) const;
  // See Consumer::congestion.
  const std::shared_ptr<std::atomic<std::uint32_t>>& congestion();
  // Null before open_vhost().
  const VhostView* vhost() const { return vhost_.get(); }
  const config::Rights* rights() const { return rights_.get(); }
  void set_rights(std::shared_ptr<const config::Rights> rights) { rights_ = std::move(rights); }
  // These two require a vhost.
  const std::string& vhost_name() const { return vhost_->name; }
  AccessCheck access() const {
    return {*rights_, user(), vhost_->name, shovel_queue_ ? *shovel_queue_ : std::string_view()};
  }
  // For a purge or a deletion, which an administrator may also do to the queue of a shovel.
  AccessCheck access_to_empty(std::string_view queue) const;
  // declare_queue() was asked for an exclusive queue.
  bool may_own_queues() const { return may_own_queues_; }
  PublishThrottle& throttle() { return throttle_; }
  const PublishThrottle& throttle() const { return throttle_; }
  ClientObjects& objects() { return objects_; }
  const ClientObjects& objects() const { return objects_; }

  // The user's limit on channels across all connections; -1: none.
  std::int64_t channels_max() const { return channels_max_; }
  void set_channels_max(std::int64_t count) { channels_max_ = count; }
  bool is_at_channel_limit() const;
  void count_channels(std::int64_t change);

  void set_identity(const Identity& identity);
  // Unless it is empty, every publish goes to this queue alone, and its message keeps the exchange
  // and routing key that it names. Those two are not checked, so this is for an administrator's
  // shovel.
  const std::string& fixed_queue() const { return fixed_queue_; }
  void set_fixed_queue(const std::string& queue) { fixed_queue_ = queue; }
  // Whether the fixed queue also stores transient messages. Their properties do not change.
  bool stores_transient() const { return stores_transient_; }
  void set_stores_transient(bool stores) { stores_transient_ = stores; }
  // It is the destination of a link whose source is in the same vhost.
  bool moves_within_vhost() const { return moves_within_vhost_; }
  void set_moves_within_vhost(bool moves) { moves_within_vhost_ = moves; }
  // The client is a shovel or a federation link of this or another Leveret.
  bool is_link() const { return is_link_; }
  void set_is_link(bool is_link) { is_link_ = is_link; }
  // See link_trailer.h.
  bool takes_trailers() const { return takes_trailers_; }
  void set_takes_trailers(bool takes) { takes_trailers_ = takes; }
  // The name that a queue without one gets; see shovel_queues.h.
  void set_shovel_queue(std::string name) {
    shovel_queue_ = std::make_unique<std::string>(std::move(name));
  }
  // MQTT's client id, for {client_id} in topic permissions. To be set before open_vhost().
  const std::string& client_id() const { return client_id_; }
  void set_client_id(std::string id) { client_id_ = std::move(id); }
  // Checks the user's access and the connection limits. On success, the connection is open.
  // For `sole_id`, see ConnectionInfo.
  void open_vhost(const std::string& vhost, std::string client_name, Callback<ErrorResult> then,
                  std::string sole_id = {});
  // Finds the vhost on this loop, for a client that has been admitted to it before. False: it has
  // been deleted.
  bool find_vhost(const std::string& vhost);
  bool find_vhost_again() { return find_vhost(vhost_->name); }

  // The context fills in the vhost, the connection and the loop of each request.

  void declare_exchange(ExchangeDeclaration wanted, Callback<ErrorResult> then);
  // Whether every node and standby would apply the x-rule of a stored binding.
  void check_rule_format(const Callback<bool>& then);
  void delete_exchange(std::string_view name, bool if_unused, Callback<ErrorResult> then);
  void change_binding(exchange::Binding binding, bool add, Callback<ErrorResult> then,
                      bool by_management = false);
  void list_bindings(const ReadableQueue& queue, Callback<std::vector<exchange::Binding>> then);
  struct FoundBindings {
    ErrorResult error;
    std::vector<exchange::Binding> bindings = {};
  };
  // Those that differ from `like` only in their arguments. It needs the permissions to bind.
  void find_bindings(const exchange::Binding& like, Callback<FoundBindings> then);

  struct DeclaredQueue {
    ErrorResult error;
    std::string name = {};
    std::uint64_t ready = 0;
    std::uint64_t consumers = 0;
    QueueDescription description = {};  // only with counts
  };
  // The broker names a queue whose name is empty. Without `with_counts` the answer comes sooner,
  // and its counts are 0.
  void declare_queue(QueueDeclaration wanted, bool with_counts, Callback<DeclaredQueue> then);
  // Like a passive declaration, it needs no permission. A missing queue gives false.
  void ask_if_auto_delete(const std::string& queue, Callback<bool> then);
  void delete_queue(DeleteQueue wanted, Callback<QueueDeleted> then);
  struct Purged {
    ErrorResult error;
    std::uint64_t count = 0;
  };
  // Without `keep`, the messages do not go to the queue leveret.discarded.
  void purge_queue(std::string_view name, bool keep, Callback<Purged> then);
  // Pauses the queue's deliveries, or with `paused` false resumes them.
  void pause_queue(std::string_view name, bool paused, Callback<ErrorResult> then);

  // Empty: *error says why.
  std::optional<ReadableQueue> find_readable_queue(std::string_view name, ErrorResult* error,
                                                   bool to_purge = false) const;

 private:
  void declare_reply_address(const std::string& name, Callback<DeclaredQueue> then);
  void count_messages(const std::string& name, const QueueDeclared& declared,
                      Callback<DeclaredQueue> then);

  Connection& connection_;
  Identity identity_;
  std::string client_name_;
  std::string client_id_;
  std::string fixed_queue_;
  std::shared_ptr<const VhostView> vhost_;
  std::shared_ptr<const config::Rights> rights_;
  PublishThrottle throttle_;
  ClientObjects objects_;
  // The user's open channels on all connections. Null for the broker's own connections.
  std::shared_ptr<std::atomic<std::int64_t>> user_channels_;
  std::shared_ptr<std::atomic<std::uint32_t>> congestion_;
  std::int64_t channels_max_ = -1;
  bool may_impersonate_ = false;
  bool stores_transient_ = false;
  bool moves_within_vhost_ = false;
  bool is_link_ = false;
  bool may_own_queues_ = false;
  bool takes_trailers_ = false;
  std::unique_ptr<std::string> shovel_queue_;
  // The name for the next server-named queue. It is kept while the auth service is asked about it.
  std::string drawn_queue_name_;
};

// The refusal for a receiver whose frame_max is too small for the properties of the message.
protocol::AmqpError header_too_large_error(const queue::Message& message, std::uint32_t frame_max);

}  // namespace leveret::server
