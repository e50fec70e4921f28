#include "server/frontends/amqp/handshake.h"

#include <optional>
#include <utility>

#include "protocol/link_headers.h"
#include "protocol/sasl.h"
#include "server/core/clients/access/authentication.h"
#include "server/frontends/amqp/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

std::string client_text(protocol::FieldTable properties, std::string_view key) {
  return std::string(properties.string_or(key));
}

// Go's client up to 1.7 notes a publish after it has sent it, and drops a confirm that comes
// earlier. A caller that waits for that confirm then never returns.
bool drops_early_confirms(protocol::FieldTable client) {
  const std::string version = client_text(client, "version");
  return client_text(client, "platform") == "golang" &&
         client_text(client, "product") == "AMQP 0.9.1 Client" && version.size() > 3 &&
         version.starts_with("1.") && version[2] < '8' && version[3] == '.';
}

}  // namespace

bool Handshake::is_federation_link() const {
  // An application chooses its connection name, so the client must also be a broker.
  const protocol::FieldTable client = fsm_.client_properties();
  return session_.client().client_name().starts_with("Federation link (") &&
         (client_text(client, "product") == "Leveret" ||
          client_text(client, "platform") == "Erlang");
}

void Handshake::on_input() {
  if (std::exchange(has_seen_input_, true)) return;
  const TlsInfo* tls = session_.peer().tls.get();
  if (tls != nullptr && !tls->login_name.empty() &&
      has_word(session_.loop().part<Users>().methods.mechanisms, "EXTERNAL")) {
    fsm_.offer_mechanism("EXTERNAL");
  }
}

void Handshake::log_in(std::string_view mechanism, std::string_view response) {
  mechanism_ = mechanism;
  // The broker's own connections have their identity from the start.
  if (session_.kind() != ConnectionKind::kClient) return accept_login();
  const auto refuse = [this](ReplyCode code, const std::string& text) {
    session_.fail(ChannelId{0}, make_error(code, text, protocol::ConnectionStartOk::class_id,
                                           protocol::ConnectionStartOk::method_id));
  };
  const TlsInfo* tls = session_.peer().tls.get();
  const bool allowed = has_word(session_.loop().part<Users>().methods.mechanisms, mechanism);
  if (allowed && mechanism == "EXTERNAL" && tls != nullptr) {
    if (tls->login_name.empty()) return refuse_login("no certificate, or none with a name");
    return check_claim({tls->login_name, std::nullopt});
  }
  if (!allowed || (mechanism != "PLAIN" && mechanism != "AMQPLAIN")) {
    return refuse(ReplyCode::kCommandInvalid,
                  "unknown authentication mechanism '" + mechanism_ + "'");
  }
  const auto credentials =
      mechanism == "PLAIN" ? protocol::parse_plain(response) : protocol::parse_amqplain(response);
  if (!credentials) return refuse(ReplyCode::kSyntaxError, "invalid " + mechanism_ + " response");
  check_claim({credentials->user, credentials->password});
}

void Handshake::check_claim(const Claim& claim) {
  authenticate(session_, LoginAttempts::Protocol::kAmqp, claim, [this](const LoginResult& login) {
    if (login.busy) return session_.end("closed, too many logins are waiting");
    if (!login.identity) return refuse_login(login.reason);
    accept_login();
  });
}

void Handshake::accept_login() {
  fsm_.login_accepted(session_.output().buffer());
  session_.touch_output();
}

void Handshake::refuse_login(const std::string& reason) {
  log_of(LogArea::kAuth)
      .error("connection {}: login refused with mechanism {}: {}", session_.name(), mechanism_,
             reason);
  AmqpError close = make_error(ReplyCode::kAccessRefused,
                               "Login was refused using authentication mechanism " + mechanism_ +
                                   ". For details see the broker logfile.");
  close.scope = protocol::ErrorScope::kConnection;
  session_.linger(ConnectionPhase::kRefused);
  if (fsm_.fail_connection(close, session_.output().buffer())) return;
  // Without the capability the client only understands a closed socket. It gets that late, as from
  // RabbitMQ, so that passwords are guessed slowly.
  session_.hold_input(Pause::kRefused);
}

void Handshake::open_vhost(std::string_view vhost) {
  const auto opened = [this](const ErrorResult& error) {
    if (error) {
      AmqpError close = *error;
      close.class_id = protocol::ConnectionOpen::class_id;
      close.method_id = protocol::ConnectionOpen::method_id;
      return session_.fail(ChannelId{0}, std::move(close));
    }
    drops_early_confirms_ = drops_early_confirms(fsm_.client_properties());
    fsm_.vhost_accepted(session_.output().buffer());
    const ClientContext& client = session_.client();
    session_.client().set_is_link(client_text(fsm_.client_properties(), "product") == "Leveret");
    session_.client().set_takes_trailers(session_.client_capability(protocol::kTrailersCapability));
    const std::string& name = client.client_name();
    session_.log_event(fmt::format("user '{}' opened vhost '{}'{}", client.user(),
                                   client.vhost_name(),
                                   name.empty() ? "" : ", client '" + name + "'"));
  };
  session_.client().open_vhost(std::string(vhost),
                               client_text(fsm_.client_properties(), "connection_name"), opened);
}

void Handshake::update_secret(std::string_view secret) {
  const auto answer = [this](bool accepted) {
    if (!accepted) {
      return session_.fail(
          ChannelId{0},
          make_error(ReplyCode::kNotAllowed, "New secret was refused by one of the backends"));
    }
    log_of(LogArea::kConnection)
        .info("connection {} ({}): secret updated", session_.name(), session_.client().user());
    fsm_.secret_updated(session_.output().buffer());
    session_.touch_output();
  };
  // RabbitMQ keeps a login by password, and answers update-secret-ok whatever the new secret is.
  if (session_.client().identity().source != Identity::Source::kToken) return answer(true);
  replace_token(session_, std::string(secret), answer);
}

}  // namespace leveret::server
