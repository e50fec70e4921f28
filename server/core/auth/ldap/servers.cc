#include "server/core/auth/ldap/servers.h"

#include <algorithm>
#include <utility>

#include "server/core/auth/ldap/library.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

LdapServers::LdapServers(const config::LdapSettings& settings, const Clock& clock)
    : settings_(settings), clock_(clock) {
  ldap_library();
  if (!settings.start_tls && std::ranges::none_of(settings.servers, &config::LdapServer::is_ldaps))
    return;
  tls_ = std::make_shared<TlsContext>(TlsClientSettings{
      settings.ca_file, {settings.certificate_file, settings.key_file, settings.key_password}});
}

void LdapServers::run(const std::atomic<bool>& stopping,
                      const std::function<void(LdapConnection&)>& work) {
  const std::size_t count = settings_.servers.size();
  std::size_t first = 0;
  if (std::unique_ptr<LdapConnection> idle = take_idle(&first)) {
    try {
      work(*idle);
      return note_success(first, std::move(idle));
    } catch (const LdapUnavailable& error) {
      // A firewall may have dropped the connection, so its server gets a second try. If the server
      // hangs, that try must not keep the login from the others.
      if (error.timed_out) first = (first + 1) % count;
      const Lock lock(mutex_);
      idle_.clear();
    }
  }
  std::string reasons;
  for (std::size_t i = 0; i < count && !stopping; ++i) {
    const std::size_t index = (first + i) % count;
    const config::LdapServer& server = settings_.servers[index];
    try {
      auto connection = std::make_unique<LdapConnection>(
          server, server.is_ldaps || settings_.start_tls ? tls_ : nullptr, settings_.server_name,
          WaitTimeout{std::chrono::milliseconds(settings_.timeout_ms), &stopping});
      work(*connection);
      if (!reasons.empty())
        log_of(LogArea::kAuth).warn("LDAP: using {}, after {}", server.url(), reasons);
      return note_success(index, std::move(connection));
    } catch (const LdapUnavailable& error) {
      reasons += (reasons.empty() ? "" : "; ") + server.url() + ": " + error.what();
    }
  }
  if (!stopping) note_failure(reasons);
  throw LdapUnavailable(reasons);
}

std::unique_ptr<LdapConnection> LdapServers::take_idle(std::size_t* server) {
  const Lock lock(mutex_);
  *server = current_;
  std::erase_if(idle_, [limit = clock_.now_ms() - settings_.idle_timeout_ms](const Idle& it) {
    return it.since <= limit;
  });
  if (idle_.empty()) return nullptr;
  std::unique_ptr<LdapConnection> connection = std::move(idle_.back().connection);
  idle_.pop_back();
  return connection;
}

void LdapServers::note_success(std::size_t server, std::unique_ptr<LdapConnection> connection) {
  const Lock lock(mutex_);
  if (!std::exchange(problem_, "").empty())
    log_of(LogArea::kAuth).info("LDAP: {} answers again", settings_.servers[server].url());
  if (std::exchange(current_, server) != server) idle_.clear();
  if (settings_.idle_timeout_ms > 0) idle_.push_back({std::move(connection), clock_.now_ms()});
}

void LdapServers::note_failure(const std::string& reason) {
  const Lock lock(mutex_);
  failed_at_ = clock_.now_ms();
  if (std::exchange(problem_, reason) != reason)
    log_of(LogArea::kAuth).error("LDAP: no server can be used: {}", reason);
}

std::string LdapServers::problem() {
  constexpr MonotonicMs kKnownMs = 600'000;
  const Lock lock(mutex_);
  return clock_.now_ms() - failed_at_ < kKnownMs ? problem_ : "";
}

}  // namespace leveret::server
