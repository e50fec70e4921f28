#include "server/frontends/stomp/handshake.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "protocol/limits.h"
#include "protocol/stomp/destination.h"
#include "server/core/clients/access/authentication.h"
#include "server/core/clients/names.h"
#include "server/frontends/stomp/session.h"
#include "server/runtime/process/host_name.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::stomp {
namespace {

// Any other name could be that of a misspelt or deleted vhost, whose clients must not end up in the
// default one.
bool is_network_address(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  in6_addr parsed{};
  return host == "localhost" || host.substr(0, host.find('.')) == short_host_name() ||
         inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

}  // namespace

Handled StompHandshake::on_frame(const wire::Frame& frame) {
  const config::StompSettings& settings = session_.settings().stomp;
  if (frame.command != wire::Command::kConnect) {
    const auto claim = settings.implicit_connect ? default_claim() : std::nullopt;
    if (!claim)
      return session_.refuse(wire::Error{"Illegal command", "Log in with a CONNECT frame first."});
    is_implicit_ = true;
    log_in(*claim, settings.vhost, /*answers=*/false);
    return Handled::kRepeat;
  }
  if (const auto error = wire::negotiate(frame, &agreement_)) return session_.refuse(*error);
  const std::string_view user = frame.find("login").value_or("");
  const std::string_view password = frame.find("passcode").value_or("");
  const std::string_view host = frame.find("host").value_or("");
  auto error = wire::check_name("login", user, protocol::kShortStringMax);
  if (!error) error = wire::check_name("host", host, protocol::kShortStringMax);
  if (error) return session_.refuse(*error);
  // A token needs no user name.
  const std::optional<Claim> claim = user.empty() && password.empty()
                                         ? default_claim()
                                         : Claim{std::string(user), std::string(password)};
  if (!claim) {
    return session_.refuse(
        wire::Error{"Bad CONNECT",
                    "The broker allows no anonymous login. Send the headers login and passcode."});
  }
  // Many clients fill the header with the address that they have connected to.
  const std::string named(host);
  const bool uses_default = named.empty() || (routes_of(session_.loop()).find(named) == nullptr &&
                                              is_network_address(named));
  log_in(*claim, uses_default ? settings.vhost : named, /*answers=*/true);
  return Handled::kDone;
}

std::optional<Claim> StompHandshake::default_claim() {
  const config::StompSettings& settings = session_.settings().stomp;
  const TlsInfo* tls = session_.peer().tls.get();
  if (settings.certificate_login && tls != nullptr && !tls->login_name.empty()) {
    mechanism_ = "EXTERNAL";
    return Claim{tls->login_name, std::nullopt};
  }
  if (!settings.anonymous.allowed) return std::nullopt;
  mechanism_ = "ANONYMOUS";
  return Claim{settings.anonymous.user, settings.anonymous.password};
}

void StompHandshake::log_in(const Claim& claim, const std::string& vhost, bool answers) {
  const auto checked = [this, vhost, answers](const LoginResult& login) {
    if (login.busy) return session_.end("closed, too many logins are waiting");
    if (login.identity) {
      return session_.with_permissions(
          [this, vhost, answers] { open_vhost(vhost, answers); },
          [this] {
            session_.refuse(wire::Error{"Bad CONNECT", kAuthUnavailableText});
          });
    }
    log_of(LogArea::kAuth)
        .error("connection {}: STOMP login refused: {}", session_.name(), login.reason);
    session_.refuse(
        wire::Error{"Bad CONNECT", "The login was refused. The broker's log has the reason."});
  };
  authenticate(session_, LoginAttempts::Protocol::kStomp,
               {.user = claim.user, .password = claim.password, .details = {{"vhost", vhost}}},
               checked);
}

void StompHandshake::open_vhost(const std::string& vhost, bool answers) {
  session_.client().open_vhost(vhost, "", [this, vhost, answers](const ErrorResult& error) {
    if (error) {
      const bool is_unknown = answers && routes_of(session_.loop()).find(vhost) == nullptr;
      const char* advice = is_unknown ? ". Set the header host to a vhost, such as /." : "";
      session_.refuse(wire::Error{"Bad CONNECT", error->text + advice});
      return;
    }
    if (!session_.open_channel()) return;
    session_name_ = random_name("session-");
    session_.log_event(fmt::format("user '{}' opened vhost '{}' with STOMP {}",
                                   session_.client().user(), vhost,
                                   wire::name_of(agreement_.version)));
    if (answers) send_connected();
  });
}

void StompHandshake::send_connected() {
  wire::FrameWriter(session_.output().buffer(), wire::Version::k10, "CONNECTED")
      .header("version", wire::name_of(agreement_.version))
      .header("session", session_name_)
      .header("server", "Leveret/" LEVERET_VERSION)
      .header("heart-beat",
              fmt::format("{},{}", agreement_.send_interval_ms, agreement_.receive_interval_ms))
      .finish();
  session_.touch_output();
}

}  // namespace leveret::server::stomp
