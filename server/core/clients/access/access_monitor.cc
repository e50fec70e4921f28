#include "server/core/clients/access/access_monitor.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/core/auth/ldap/directory.h"
#include "server/core/auth/login_policy.h"
#include "server/core/auth/scopes.h"
#include "server/core/clients/connection.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

std::shared_ptr<const config::Rights> no_rights() {
  return std::make_shared<ScopeRights>(std::vector<std::string>(), "");
}

protocol::AmqpError login_ended_error(const std::string& reason) {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced, reason);
}

}  // namespace

ClientContext& AccessMonitor::client() {
  return connection_.client();
}

void AccessMonitor::load_rights(const std::string& vhost) {
  const Users& users = connection_.loop().part<Users>();
  if (client().identity().ldap_user) {
    // The directory may have said something new since the login.
    note_directory();
    Identity current = client().identity();
    current.tags = tags_of(users, current);
    client().set_identity(current);
  }
  client().set_rights(rights_of(users, client().identity(), vhost, client().client_id()));
  rights_since_ = connection_.loop().now();
  if (client().identity().source == Identity::Source::kService)
    backend_generation_ = backend_generation(users, Identity::Source::kService);
}

void AccessMonitor::refresh() {
  Loop& loop = connection_.loop();
  loop.assert_home();
  ClientContext& context = client();
  if (context.vhost() == nullptr || connection_.has_ended()) return;
  const Users& users = loop.part<Users>();
  // The limits of a user also apply to a login of that name by another back end.
  const config::UserDefinition* own = users.table->find_user(context.user());
  connections_of(loop).follow_user(connection_);
  const bool is_ldap_news = has_directory_changed();
  if (connection_.is_open() && is_ldap_news) note_directory();
  const bool has_own_permissions = users.has_own_permissions(context.identity());
  if (has_own_permissions || is_ldap_news) {
    Identity current = context.identity();
    current.tags = tags_of(users, current);
    context.set_identity(current);
  }
  context.set_channels_max(own == nullptr ? -1 : own->limits.max_channels);
  const PublishAccounts& accounts = connections_of(loop).accounts();
  if (context.throttle().set_accounts(accounts.find_user(context.user()),
                                      accounts.find_vhost(context.vhost_name()))) {
    connection_.go_on_later();
  }
  // A connection in its handshake comes here again when it opens.
  if (!connection_.is_open()) return;
  const bool is_local =
      connection_.kind() != ConnectionKind::kClient || connection_.peer().is_loopback;
  if (const std::string reason = why_login_ended(users, context.identity(), is_local);
      !reason.empty()) {
    context.set_rights(no_rights());
    // Later, because the callers go on working with this connection.
    loop.send(loop.index(), Task([id = connection_.id(), reason](Loop& later) {
                if (Connection* connection = connections_of(later).find(id))
                  connection->force_close(login_ended_error(reason));
              }));
    return;
  }
  if (has_own_permissions || is_ldap_news) return renew_rights();
  follow_backend();
}

void AccessMonitor::on_tick() {
  if (!connection_.is_open()) return;
  const std::int64_t expires_at_s = client().identity().expires_at_s;
  if (expires_at_s != 0 && connection_.loop().wall_ms() / 1000 >= expires_at_s)
    return connection_.force_close(login_ended_error("credential expired"));
  if (has_directory_changed()) return refresh();
  if (!client().is_own_user()) follow_backend();
}

bool AccessMonitor::has_directory_changed() {
  const std::shared_ptr<LdapUser>& user = client().identity().ldap_user;
  if (!user) return false;
  const LdapDirectory* directory = connection_.loop().part<Users>().directory.get();
  if (directory == nullptr ||
      (user->revision() == ldap_revision_ && directory->generation() == backend_generation_))
    return false;
  if (!user->end_reason().empty()) return true;
  // A review of the consumers that is running would miss the change. After a reload, the rights
  // stay until the groups that the new settings need have been read.
  return running_recheck_.expired() &&
         (!directory->rules().uses_groups() || user->is_frozen() ||
          user->profile()->facts.contains({config::LdapLookup::Kind::kGroups}));
}

void AccessMonitor::note_directory() {
  const std::shared_ptr<LdapUser>& user = client().identity().ldap_user;
  if (!user) return;
  ldap_revision_ = user->revision();
  backend_generation_ =
      backend_generation(connection_.loop().part<Users>(), Identity::Source::kLdap);
}

void AccessMonitor::follow_backend() {
  const Loop& loop = connection_.loop();
  const Identity::Source source = client().identity().source;
  const std::uint64_t generation = backend_generation(loop.part<Users>(), source);
  if (generation == 0) return;
  const bool has_changed = generation != backend_generation_;
  if (source == Identity::Source::kLdap) {
    const Users& users = loop.part<Users>();
    if (const auto& user = client().identity().ldap_user)
      users.directory->follow(*users.services->ldap, user);
  } else if (source == Identity::Source::kToken) {
    if (has_changed && token_) recheck_token(generation);
  } else if (has_changed || loop.now() - rights_since_ >= kRecheckIntervalMs) {
    backend_generation_ = generation;
    renew_rights();
  }
}

void AccessMonitor::renew_rights() {
  const Loop& loop = connection_.loop();
  auto rights = rights_of(loop.part<Users>(), client().identity(), client().vhost_name(),
                          client().client_id());
  rights_since_ = loop.now();
  if (rights && rights.get() == client().rights()) return review_discarded_consumers();
  if (const auto* of_service = dynamic_cast<const ServiceRights*>(rights.get()))
    of_service->require_vhost_access(connection_.peer().host);
  client().set_rights(rights ? std::move(rights) : no_rights());
  review_consumers();
}

template <typename Result>
void AccessMonitor::recheck(Workers& workers, std::function<Result()> job,
                            std::function<void(Connection&, const Result&)> then) {
  const auto running = std::make_shared<Done>();
  running_recheck_ = running;
  workers.post([running, job = std::move(job), then = std::move(then),
                alive = connection_.weak_from_this(), id = connection_.id(),
                &here = connection_.loop()] {
    if (alive.expired()) return;
    here.post([running, then, id, result = job()](Loop& loop) {
      Connection* connection = connections_of(loop).find(id);
      if (connection != nullptr && connection->is_open()) then(*connection, result);
    });
  });
}

void AccessMonitor::recheck_token(std::uint64_t generation) {
  if (!running_recheck_.expired()) return;
  const Users& users = connection_.loop().part<Users>();
  recheck<LoginResult>(
      users.services->workers,
      [users, token = token_, peer = connection_.peer()] {
        return try_log_in(users, {"", *token}, peer);
      },
      [token = token_, generation](Connection& connection, const LoginResult& login) {
        AccessMonitor& monitor = connection.access_monitor();
        // The next tick tries again.
        if (login.busy || token != monitor.token_) return;
        if (!login.identity || login.identity->name != connection.client().user()) {
          log_of(LogArea::kAuth)
              .error("connection {}: the new configuration does not accept its token: {}",
                     connection.name(), login.identity ? "it names another user" : login.reason);
          return connection.force_close(login_ended_error("the token is no longer accepted"));
        }
        monitor.adopt_token(*login.identity, token, generation);
      });
}

void AccessMonitor::adopt_token(const Identity& holder, std::shared_ptr<const std::string> token,
                                std::uint64_t generation) {
  client().set_identity(holder);
  token_ = std::move(token);
  backend_generation_ = generation;
  if (!connection_.is_open()) return;
  renew_rights();
  refresh();
}

void AccessMonitor::review_discarded_consumers() {
  if (client().vhost()->routes->tables().discarded_queue && !client().may_use_discarded())
    cancel_consumers_of({std::string(kDiscardedQueue)});
}

void AccessMonitor::review_consumers() {
  review_discarded_consumers();
  std::set<ConsumedQueue> queues;
  for (const ConsumerState& consumer : connection_.consumers()) {
    const exchange::Binding* topic = consumer.topic.get();
    queues.insert(topic == nullptr
                      ? ConsumedQueue{consumer.queue_name}
                      : ConsumedQueue{consumer.queue_name, topic->source, topic->routing_key});
  }
  if (queues.empty()) return;
  if (!may_ask(client().rights())) {
    std::vector<std::string> unreadable;
    for (const ConsumedQueue& queue : queues) {
      if (!queue.is_readable(*client().rights())) unreadable.push_back(queue.name);
    }
    return cancel_consumers_of(unreadable);
  }
  // While the service is slow, a connection has only one round of questions waiting.
  if (!running_recheck_.expired()) return;
  const Users& users = connection_.loop().part<Users>();
  recheck<std::vector<std::string>>(
      users.services->recheck_workers,
      [rights = rights_of(users, client().identity(), client().vhost_name(), client().client_id()),
       peer = connection_.peer(), queues] { return unreadable_queues(rights.get(), peer, queues); },
      [](Connection& connection, const std::vector<std::string>& unreadable) {
        connection.access_monitor().cancel_consumers_of(unreadable);
      });
}

void AccessMonitor::cancel_consumers_of(const std::vector<std::string>& queues) {
  if (queues.empty()) return;
  Loop& loop = connection_.loop();
  for (const ConsumerState& consumer : connection_.consumers()) {
    // A consumer that its queue has not accepted yet is reviewed when it starts.
    if (consumer.id == ConsumerId() ||
        !std::binary_search(queues.begin(), queues.end(), consumer.queue_name)) {
      continue;
    }
    log_of(LogArea::kAuth)
        .warn(
            "connection {}: consumer '{}' is cancelled, because user '{}' may no longer read queue "
            "'{}'{} in vhost '{}'",
            connection_.name(), consumer.tag, client().user(), consumer.queue_name,
            consumer.topic ? " or its topic" : "", client().vhost_name());
    // The notice comes from the queue's loop, so that it follows the deliveries under way.
    const auto cancel = [queue = consumer.queue, id = consumer.id,
                         notice = CancelMail{consumer.to, consumer.key,
                                             CancelMail::Reason::kAccessRevoked}](Loop& home) {
      if (QueueHost* host = queues_of(home).find(queue)) host->force_cancel(id);
      home.send(notice.to.loop, notice);
    };
    loop.tell(consumer.queue.loop, Task(cancel));
  }
}

}  // namespace leveret::server
