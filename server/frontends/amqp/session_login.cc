#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/sasl.h"
#include "server/core/auth/login_policy.h"
#include "server/core/queues/loop_routes.h"
#include "server/frontends/amqp/questions.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

// The part of a session that logs in and opens a vhost.
namespace leveret::server {
namespace {

using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

// Until a login that has found no place to wait is tried again.
constexpr MonotonicMs kLoginRetryMs = 250;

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

template <typename Result>
void Session::ask_worker(Workers& workers, std::function<Result()> job,
                         std::function<void(const Result&)> then) {
  const auto question = [&workers, job = std::move(job), self = weak_from_this()](
                            Loop& here, const Reply<Result>& reply) {
    workers.post([job, self, &here, reply] {
      // Work for clients that have given up would keep the others waiting.
      if (self.expired()) return;
      here.post([reply, result = job()](Loop& back) { reply(back, result); });
    });
  };
  ask<Result>(loop_->index(), question, std::move(then));
}

void Session::pause_for(MonotonicMs time, const std::function<void()>& then) {
  hold_input();
  loop_->call_at(loop_->now() + time,
                 [id = id_, then](Loop& loop) { take_answer(loop, id, then); });
}

void Session::authenticate(const protocol::ConnectionStep& step) {
  const std::string& mechanism = client_.mechanism = step.mechanism;
  if (client_.kind != SessionKind::kClient) return answer_login({client_.identity});
  const auto refuse = [this](ReplyCode code, const std::string& text) {
    fail(ChannelId{0}, make_error(code, text, protocol::ConnectionStartOk::class_id,
                                  protocol::ConnectionStartOk::method_id));
  };
  const TlsFacts* tls = transport_->peer().tls.get();
  const bool allowed = has_word(loop_->part<Users>().methods.mechanisms, mechanism);
  if (allowed && mechanism == "EXTERNAL" && tls != nullptr) {
    if (tls->login_name.empty())
      return answer_login({.reason = "no certificate, or none with a name"});
    return check_claim({tls->login_name, std::nullopt});
  }
  if (!allowed || (mechanism != "PLAIN" && mechanism != "AMQPLAIN")) {
    return refuse(ReplyCode::kCommandInvalid,
                  "unknown authentication mechanism '" + mechanism + "'");
  }
  const auto credentials = mechanism == "PLAIN" ? protocol::parse_plain(step.response)
                                                : protocol::parse_amqplain(step.response);
  if (!credentials) return refuse(ReplyCode::kSyntaxError, "invalid " + mechanism + " response");
  check_claim({credentials->user, credentials->password});
}

void Session::check_claim(Claim claim) {
  const Users& users = loop_->part<Users>();
  const Peer& peer = transport_->peer();
  claim.requester = {peer.host, [self = weak_from_this()] { return self.expired(); },
                     Requester::Thread::kLoop};
  const auto checked =
      [this, claim, desk = users.desk,
       generation = backend_generation(users, Identity::Source::kToken)](const LoginResult& login) {
        // AMQP cannot tell a client to try later. The handshake timeout ends these tries.
        if (login.may_retry) return pause_for(kLoginRetryMs, [this, claim] { check_claim(claim); });
        const MonotonicMs delay =
            desk->attempts.note(LoginAttempts::Protocol::kAmqp, claim.requester.host, claim.user,
                                login.identity.has_value());
        if (login.busy) {
          // Not 403, after which many clients stop reconnecting.
          log_of(LogArea::kAuth).warn("connection {}: login not checked: {}", name(), login.reason);
          return pause_for(kBusyDelayMs, [this] { end("closed, too many logins are waiting"); });
        }
        if (login.identity && login.identity->source == Identity::Source::kToken) {
          client_.token = std::make_shared<const std::string>(claim.password.value_or(""));
          client_.backend_generation = generation;
        }
        if (delay == 0) return answer_login(login);
        pause_for(delay, [this, login] { answer_login(login); });
      };
  if (!login_blocks(users, claim)) return checked(try_log_in(users, claim, peer));
  const bool for_service = is_for_service(users, claim);
  claim.requester.thread = for_service ? Requester::Thread::kService : Requester::Thread::kShared;
  ask_worker<LoginResult>(
      for_service ? users.desk->service_workers : users.desk->workers,
      [users, claim, peer] { return try_log_in(users, claim, peer); }, checked);
}

void Session::answer_login(const Login& login) {
  if (login.identity) {
    client_.identity = *login.identity;
    fsm_.login_accepted(output_.buffer());
    return touch_output();
  }
  const std::string& mechanism = client_.mechanism;
  log_of(LogArea::kAuth)
      .error("connection {}: login refused with mechanism {}: {}", name(), mechanism, login.reason);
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
  if (!client_.access) {
    const Users& users = loop_->part<Users>();
    client_.access = rights_of(users, client_.identity, vhost);
    client_.access_since = loop_->now();
    if (client_.identity.source == Identity::Source::kService)
      client_.backend_generation = backend_generation(users, Identity::Source::kService);
  }
  if (!may_enter(client_.access.get(), transport_->peer())) {
    return refuse("access to vhost '" + vhost + "' refused for user '" + user() + "'");
  }
  vhost_ = view;
  ConnectionInfo info;
  info.id = id_;
  info.loop = loop_->index();
  info.name = name();
  info.user = user();
  info.vhost = vhost;
  info.inner = client_.kind != SessionKind::kClient;
  info.listed = client_.kind != SessionKind::kRequest;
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
        count(NodeCount::kConnectionCreated);
        client_.loses_early_confirms = drops_early_confirms(fsm_.client_properties());
        client_.channels = result.user_channels;
        refresh_rights();
        on_alarm_changed();
        fsm_.vhost_accepted(output_.buffer());
        log_event(fmt::format("user '{}' opened vhost '{}'{}", user(), vhost_->name,
                              client.empty() ? "" : ", client '" + client + "'"));
      });
}

void Session::update_secret(std::string_view secret) {
  const auto confirm = [this] {
    log_of(LogArea::kConnection).info("connection {} ({}): secret updated", name(), user());
    fsm_.secret_updated(output_.buffer());
    touch_output();
  };
  // RabbitMQ keeps a login by password, and answers update-secret-ok whatever the new secret is.
  if (client_.identity.source != Identity::Source::kToken) return confirm();
  const Users& users = loop_->part<Users>();
  const auto token = std::make_shared<const std::string>(secret);
  const auto checked =
      [this, confirm, token,
       generation = backend_generation(users, Identity::Source::kToken)](const LoginResult& login) {
        if (login.may_retry)
          return pause_for(kLoginRetryMs, [this, token] { update_secret(*token); });
        if (!login.identity || login.identity->name != user() ||
            login.identity->source != client_.identity.source) {
          log_of(LogArea::kAuth)
              .error("connection {}: new secret refused: {}", name(),
                     login.identity ? "it is another user's" : login.reason);
          return fail(ChannelId{0}, make_error(ReplyCode::kNotAllowed,
                                               "New secret was refused by one of the backends"));
        }
        adopt_token(*login.identity, token, generation);
        confirm();
      };
  ask_worker<LoginResult>(
      users.desk->workers,
      [users, token, peer = transport_->peer()] {
        return try_log_in(users, {"", *token}, peer);
      },
      checked);
}

void Session::learn_right(const RightUnknown& unknown, const protocol::ConnectionStep& step) {
  // The step has one view that counts, into input which is gone by then.
  const auto view_of = [](auto& of) -> auto& {
    using Kind = protocol::ConnectionStep::Kind;
    return of.kind == Kind::kOpen            ? of.vhost
           : of.kind == Kind::kContentHeader ? of.header.properties
                                             : of.args;
  };
  const auto job = [question = unknown.ask] {
    return question({.thread = Requester::Thread::kService}).value_or(false);
  };
  ask_worker<bool>(loop_->part<Users>().desk->service_workers, job,
                   [this, view_of, learn = unknown.learn, step,
                    bytes = std::string(view_of(step))](bool allowed) {
                     learn(allowed);
                     protocol::ConnectionStep again = step;
                     view_of(again) = bytes;
                     if (!is_open() || find_channel(step.channel) != nullptr) handle_step(again);
                   });
}

}  // namespace leveret::server
