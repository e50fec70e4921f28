#include "server/core/clients/access/sasl_mechanisms.h"

#include "protocol/base/words.h"
#include "protocol/sasl.h"
#include "server/core/auth/ldap/directory.h"
#include "server/core/clients/connection.h"

namespace leveret::server {
namespace {

// Returns an empty text if this client may use the mechanism.
std::string_view why_mechanism_is_refused(const Connection& connection,
                                          std::string_view mechanism) {
  if (!has_word(connection.loop().part<Users>().methods.mechanisms, mechanism))
    return "auth.mechanisms does not list it";
  const Peer& peer = connection.peer();
  if (mechanism == "EXTERNAL" && (!peer.tls || peer.tls->login_name.empty()))
    return "no certificate, or none with a name";
  if (mechanism != "ANONYMOUS") return "";
  const config::Amqp10Settings& settings = connection.settings().amqp10;
  if (!settings.anonymous.allowed) return "anonymous logins are turned off";
  if (settings.anonymous_is_local && (!peer.is_loopback || peer.is_foreign_page))
    return "it works only on the broker's host; give the client a user, or set amqp10.anonymous";
  return "";
}

// Clients prefer EXTERNAL to their password, so it is offered only if it can succeed.
bool certificate_may_log_in(const Users& users, const Peer& peer) {
  if (users.service && users.admits(Identity::Source::kService)) return true;
  if (users.directory && users.admits(Identity::Source::kLdap) &&
      users.directory->settings().query_account.kind != config::LdapAccount::Kind::kUser)
    return true;
  return users.admits(Identity::Source::kOwn) &&
         (users.table->find_user(peer.tls->login_name) != nullptr ||
          (users.logs_in_by_subject && users.table->find_user(peer.tls->subject) != nullptr));
}

// Some SASL libraries repeat the user as the authorization identity, which asks for nothing more.
std::optional<protocol::Credentials> parse_plain_with_identity(std::string_view response) {
  const std::string_view identity = response.substr(0, response.find('\0'));
  auto credentials = protocol::parse_plain(response.substr(identity.size()));
  if (credentials && !identity.empty() && identity != credentials->user) return std::nullopt;
  return credentials;
}

}  // namespace

std::vector<std::string_view> offered_mechanisms(const Connection& connection) {
  const Users& users = connection.loop().part<Users>();
  std::vector<std::string_view> offered = users.methods.mechanisms;
  std::erase_if(offered, [&](std::string_view mechanism) {
    return !why_mechanism_is_refused(connection, mechanism).empty() ||
           (mechanism == "EXTERNAL" && !certificate_may_log_in(users, connection.peer()));
  });
  // The configuration then lists no mechanism with a password. The client learns what it lacks.
  if (offered.empty()) offered.emplace_back("EXTERNAL");
  return offered;
}

SaslClaim sasl_claim(const Connection& connection, std::string_view mechanism,
                     std::string_view response) {
  if (const auto reason = why_mechanism_is_refused(connection, mechanism); !reason.empty())
    return {.reason = std::string(reason)};
  if (mechanism == "EXTERNAL") return {Claim{connection.peer().tls->login_name, std::nullopt}};
  if (mechanism == "ANONYMOUS") {
    const config::AnonymousLogin& anonymous = connection.settings().amqp10.anonymous;
    return {Claim{anonymous.user, anonymous.password}};
  }
  const auto credentials = mechanism == "PLAIN" ? parse_plain_with_identity(response)
                                                : protocol::parse_amqplain(response);
  if (!credentials) return {.reason = "the response is malformed"};
  return {Claim{credentials->user, credentials->password}};
}

}  // namespace leveret::server
