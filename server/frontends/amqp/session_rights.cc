#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/core/auth/login_policy.h"
#include "server/core/auth/scopes.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

// The part of a session that follows changes of its user's permissions.
namespace leveret::server {
namespace {

std::shared_ptr<const config::Rights> no_rights() {
  return std::make_shared<ScopeRights>(std::vector<std::string>(), "");
}

}  // namespace

void Session::refresh_rights() {
  loop_->assert_home();
  if (vhost_ == nullptr || has_ended()) return;
  const Users& users = loop_->part<Users>();
  const config::UserDefinition* own = is_own_user() ? users.table->find_user(user()) : nullptr;
  if (is_own_user()) {
    sessions_of(*loop_).follow_user(*this);
    client_.identity.tags = own == nullptr ? std::vector<std::string>() : own->tags;
  }
  client_.may_impersonate = client_.identity.has_tag("impersonator");
  client_.channels_max = own == nullptr ? -1 : own->limits.max_channels;
  const PublishAccounts& accounts = sessions_of(*loop_).accounts();
  if (gate_.set_accounts(accounts.find_user(user()), accounts.find_vhost(vhost_->name))) {
    go_on_later();
  }
  // A session in its handshake comes here again when it opens.
  if (!is_open()) return;
  const bool is_local = client_.kind != SessionKind::kClient || transport_->peer().is_loopback;
  if (const std::string reason = why_login_ended(users, client_.identity, is_local);
      !reason.empty()) {
    client_.access = no_rights();
    // Later, because the callers go on working with this session.
    loop_->send(loop_->index(), Task([id = id_, reason](Loop& loop) {
                  if (Session* session = sessions_of(loop).find(id))
                    session->close_by_server(
                        protocol::make_error(protocol::ReplyCode::kConnectionForced, reason));
                }));
    return;
  }
  if (is_own_user()) return renew_rights();
  follow_backend();
}

void Session::check_expiry() {
  if (!is_open()) return;
  const std::int64_t expires_at_s = client_.identity.expires_at_s;
  if (expires_at_s != 0 && loop_->wall_ms() / 1000 >= expires_at_s) {
    return close_by_server(
        protocol::make_error(protocol::ReplyCode::kConnectionForced, "credential expired"));
  }
  if (!is_own_user()) follow_backend();
}

void Session::follow_backend() {
  const Identity::Source source = client_.identity.source;
  const std::uint64_t generation = backend_generation(loop_->part<Users>(), source);
  if (generation == 0) return;
  const bool has_changed = generation != client_.backend_generation;
  if (source == Identity::Source::kToken) {
    if (has_changed && client_.token) recheck_token(generation);
  } else if (has_changed || loop_->now() - client_.access_since >= kRecheckIntervalMs) {
    client_.backend_generation = generation;
    renew_rights();
  }
}

void Session::renew_rights() {
  auto rights = rights_of(loop_->part<Users>(), client_.identity, vhost_->name);
  client_.access_since = loop_->now();
  if (rights && rights == client_.access) return;
  if (const auto* of_service = dynamic_cast<const ServiceRights*>(rights.get()))
    of_service->require_vhost_access(transport_->peer().host);
  client_.access = rights ? std::move(rights) : no_rights();
  review_consumers();
}

template <typename Result>
void Session::recheck(Workers& workers, std::function<Result()> job,
                      std::function<void(Session&, const Result&)> then) {
  const auto running = std::make_shared<Done>();
  client_.recheck = running;
  workers.post([running, job = std::move(job), then = std::move(then), self = weak_from_this(),
                id = id_, &here = *loop_] {
    if (self.expired()) return;
    here.post([running, then, id, result = job()](Loop& loop) {
      Session* session = sessions_of(loop).find(id);
      if (session != nullptr && session->is_open()) then(*session, result);
    });
  });
}

void Session::recheck_token(std::uint64_t generation) {
  if (!client_.recheck.expired()) return;
  const Users& users = loop_->part<Users>();
  recheck<LoginResult>(
      users.desk->workers,
      [users, token = client_.token, peer = transport_->peer()] {
        return try_log_in(users, {"", *token}, peer);
      },
      [token = client_.token, generation](Session& session, const LoginResult& login) {
        // The next tick tries again.
        if (login.busy || token != session.client_.token) return;
        if (!login.identity || login.identity->name != session.user()) {
          log_of(LogArea::kAuth)
              .error("connection {}: the new configuration does not accept its token: {}",
                     session.name(), login.identity ? "it names another user" : login.reason);
          return session.close_by_server(protocol::make_error(
              protocol::ReplyCode::kConnectionForced, "the token is no longer accepted"));
        }
        session.adopt_token(*login.identity, token, generation);
      });
}

void Session::adopt_token(const Identity& holder, std::shared_ptr<const std::string> token,
                          std::uint64_t generation) {
  client_.identity = holder;
  client_.token = std::move(token);
  client_.backend_generation = generation;
  if (!is_open()) return;
  renew_rights();
  refresh_rights();
}

void Session::review_consumers() {
  loop_->assert_home();
  std::vector<std::string> queues;
  for (const auto& [number, channel] : channels_) {
    for (const auto& [key, consumer] : channel->consumers()) queues.push_back(consumer->queue_name);
  }
  if (queues.empty()) return;
  std::sort(queues.begin(), queues.end());
  queues.erase(std::unique(queues.begin(), queues.end()), queues.end());
  if (dynamic_cast<const ServiceRights*>(access()) == nullptr) {
    std::erase_if(queues, [this](const std::string& queue) {
      return access()->allows_resource(config::Access::kRead, "queue", queue);
    });
    return cancel_consumers_of(queues);
  }
  // While the service is slow, a session has only one round of questions waiting.
  if (!client_.recheck.expired()) return;
  const Users& users = loop_->part<Users>();
  recheck<std::vector<std::string>>(
      users.desk->recheck_workers,
      [users, identity = client_.identity, vhost = vhost_->name, peer = transport_->peer(),
       queues] { return unreadable_queues(users, identity, vhost, peer, queues); },
      [](Session& session, const std::vector<std::string>& unreadable) {
        session.cancel_consumers_of(unreadable);
      });
}

void Session::cancel_consumers_of(const std::vector<std::string>& queues) {
  if (queues.empty()) return;
  std::vector<ConsumerState> cancelled;
  for (const auto& [number, channel] : channels_) {
    for (const auto& [key, consumer] : channel->consumers()) {
      // A consumer that its queue has not accepted yet is reviewed when it starts.
      if (consumer->id != ConsumerId() &&
          std::binary_search(queues.begin(), queues.end(), consumer->queue_name)) {
        cancelled.push_back(*consumer);
      }
    }
  }
  for (const ConsumerState& consumer : cancelled) {
    log_of(LogArea::kAuth)
        .warn(
            "connection {}: consumer '{}' is cancelled, because user '{}' may no longer read queue "
            "'{}' in vhost '{}'",
            name(), consumer.tag, user(), consumer.queue_name, vhost_->name);
    // The notice comes from the queue's loop, so that it follows the deliveries under way.
    const auto cancel = [queue = consumer.queue, id = consumer.id,
                         notice = CancelMail{consumer.to, consumer.key}](Loop& home) {
      if (QueueHost* host = queues_of(home).find(queue)) host->cancel(id);
      home.send(notice.to.loop, notice);
    };
    if (consumer.queue.loop == loop_->index()) {
      cancel(*loop_);
    } else {
      loop_->send(consumer.queue.loop, Task(cancel));
    }
  }
}

}  // namespace leveret::server
