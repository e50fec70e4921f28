#include <algorithm>
#include <optional>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/amqp/questions.h"
#include "server/amqp/session.h"
#include "server/amqp/sessions.h"
#include "server/queues/loop_routes.h"

// The part of a session that logs in and opens a vhost.
namespace leveret::server {
namespace {

using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

bool listed(const std::vector<std::string>& list, std::string_view value) {
  return std::find(list.begin(), list.end(), value) != list.end();
}

std::string client_text(protocol::FieldTable properties, std::string_view key) {
  const auto value = properties.find(key);
  const auto text = value ? value->string() : std::nullopt;
  return text ? std::string(*text) : std::string();
}

// Go's client up to 1.7 notes a publish after it has sent it, and drops a confirm that comes
// before: whoever waits for that waits for ever.
bool drops_early_confirms(protocol::FieldTable client) {
  const std::string version = client_text(client, "version");
  return client_text(client, "platform") == "golang" &&
         client_text(client, "product") == "AMQP 0.9.1 Client" && version.size() > 3 &&
         version.starts_with("1.") && version[2] < '8' && version[3] == '.';
}

}  // namespace

void Session::authenticate(const protocol::ConnectionStep& step) {
  const std::string mechanism(step.mechanism);
  const Login login =
      log_in(loop_->part<Users>(), mechanism, step.response, transport_->peer_is_loopback());
  if (login.outcome == Login::Outcome::kAccepted) {
    client_.user = login.user;
    fsm_.login_accepted(output_.buffer());
    return touch_output();
  }
  if (login.outcome != Login::Outcome::kRefused) {
    const bool malformed = login.outcome == Login::Outcome::kMalformed;
    AmqpError error =
        make_error(malformed ? ReplyCode::kSyntaxError : ReplyCode::kCommandInvalid, login.reason);
    error.class_id = protocol::ConnectionStartOk::class_id;
    error.method_id = protocol::ConnectionStartOk::method_id;
    return fail(ChannelId{0}, std::move(error));
  }
  spdlog::error("connection {}: login refused with mechanism {}: {}", name(), mechanism,
                login.reason);
  const AmqpError error = make_error(
      ReplyCode::kAccessRefused, "Login was refused using authentication mechanism " + mechanism +
                                     ". For details see the broker logfile.");
  AmqpError close = error;
  close.scope = protocol::ErrorScope::kConnection;
  linger(Life::kRefused);
  if (fsm_.fail_connection(close, output_.buffer())) return;
  // Without the capability the client only understands a closed socket. It gets that late, as from
  // RabbitMQ, so that passwords are guessed slowly.
  hold_input();
}

void Session::open_vhost(const protocol::ConnectionStep& step) {
  const std::string vhost(step.vhost);
  const auto refuse = [this](const std::string& text) {
    AmqpError error = make_error(ReplyCode::kNotAllowed, text);
    error.class_id = protocol::ConnectionOpen::class_id;
    error.method_id = protocol::ConnectionOpen::method_id;
    fail(ChannelId{0}, std::move(error));
  };
  const auto view = routes_of(*loop_).find(vhost);
  if (view == nullptr) return refuse("vhost " + vhost + " not found");
  auto access = loop_->part<Users>().table->find(client_.user, vhost);
  if (!access) {
    return refuse("access to vhost '" + vhost + "' refused for user '" + client_.user + "'");
  }
  vhost_ = view;
  client_.access = std::move(access);
  ConnectionInfo info;
  info.id = id_;
  info.loop = loop_->index();
  info.name = name();
  info.user = client_.user;
  info.vhost = vhost;
  info.client_name = client_text(fsm_.client_properties(), "connection_name");
  using Result = Connections::Answer;
  ask_control<Result>(
      *this,
      [info](Control& control, const Reply<Result>& reply) {
        reply(control.loop, control.connections.open(info));
      },
      [this, client = info.client_name](const Result& result) {
        if (result.error) {
          AmqpError close = *result.error;
          close.class_id = protocol::ConnectionOpen::class_id;
          close.method_id = protocol::ConnectionOpen::method_id;
          return fail(ChannelId{0}, std::move(close));
        }
        become(Life::kOpen);
        client_.loses_early_confirms = drops_early_confirms(fsm_.client_properties());
        client_.channels = result.user_channels;
        refresh_rights();
        on_alarm_changed();
        fsm_.vhost_accepted(output_.buffer());
        spdlog::info("connection {}: user '{}' opened vhost '{}'{}", name(), client_.user,
                     vhost_->name, client.empty() ? "" : ", client '" + client + "'");
      });
}

void Session::update_secret() {
  // RabbitMQ's own user database keeps the login that the connection was opened with and answers
  // update-secret-ok whatever the new secret is.
  spdlog::info("connection {} ({}): secret updated", name(), client_.user);
  fsm_.secret_updated(output_.buffer());
  touch_output();
}

void Session::refresh_rights() {
  loop_->assert_home();
  if (vhost_ == nullptr || has_ended()) return;
  auto access = loop_->part<Users>().table->find(client_.user, vhost_->name);
  const config::UserDefinition* user = loop_->part<Users>().table->find_user(client_.user);
  client_.may_impersonate = user != nullptr && listed(user->tags, "impersonator");
  client_.channels_max = user == nullptr ? -1 : user->limits.max_channels;
  const PublishAccounts& accounts = sessions_of(*loop_).accounts();
  if (gate_.set_accounts(accounts.find_user(client_.user), accounts.find_vhost(vhost_->name))) {
    go_on_later();
  }
  if (access) {
    client_.access = std::move(access);
    return;
  }
  // The user or its permissions are gone: nothing is allowed any more.
  config::PermissionDefinition nothing;
  nothing.user = client_.user;
  nothing.vhost = vhost_->name;
  client_.access = std::make_shared<config::VhostAccess>(
      nothing, std::vector<config::TopicPermissionDefinition>{});
}

}  // namespace leveret::server
