#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/auth/generation.h"
#include "server/core/auth/ldap/login_cache.h"
#include "server/core/auth/ldap/rules.h"
#include "server/core/auth/ldap/servers.h"

namespace leveret::server {

// What outlasts a reload. No thread starts before the directory is asked.
struct LdapServices {
  ~LdapServices() { stopping = true; }

  std::atomic<bool> stopping{false};
  LdapUsers users;
  // Logins have their own workers, so that they never delay the clients that are connected.
  SharedLdapRequests logins{"ldap-login", 12};
  SharedLdapRequests questions{"ldap-question", 4};
  Workers refreshers{"ldap-refresh", 4};
};

// The LDAP back end under one configuration. A login reads all facts that its permissions are known
// to need. They are read again in the background, and stay in use while that fails. Any thread.
class LdapDirectory : public std::enable_shared_from_this<LdapDirectory> {
 public:
  struct LoginRequest {
    std::string name;
    std::optional<std::string> password;  // nothing for a certificate
    bool has_fallback = false;            // another back end accepts it, so it waits only briefly
    bool is_diagnosis = false;            // it ignores the cache
  };

  // Throws std::runtime_error if the library or a TLS file cannot be loaded.
  LdapDirectory(config::LdapSettings settings, const Clock& clock);

  const config::LdapSettings& settings() const { return settings_; }
  const LdapRules& rules() const { return rules_; }
  // Each object has its own, so a reload empties the cache and reads all users again.
  std::uint64_t generation() const { return generation_; }
  // See LdapServers::problem().
  std::string problem() { return servers_.problem(); }

  // Returns nothing if log_in() would ask the directory.
  std::optional<LdapAnswer> remembered(const std::string& name,
                                       const std::optional<std::string>& password);
  // Blocks unless the answer is remembered. Throws LoginBusy.
  LdapAnswer log_in(LdapServices& services, const LoginRequest& login, const Requester& requester);

  // The user of a stored definition or will, whose profile was `words` when it was stored. Without
  // a service account, the user is frozen with that profile.
  std::shared_ptr<LdapUser> resume(LdapServices& services, const std::string& name,
                                   const std::vector<std::string>& words) const;
  // Reads the user again in the background if that is due.
  void follow(LdapServices& services, const std::shared_ptr<LdapUser>& user);
  // The same, but it waits. Returns the reason if the directory could not be asked.
  std::string update(LdapServices& services, const std::shared_ptr<LdapUser>& user);
  // Reads further facts, adds them to the user, and returns them. Blocks. Returns nothing if the
  // directory could not be asked.
  std::optional<config::LdapFacts> learn(LdapServices& services,
                                         const std::shared_ptr<LdapUser>& user,
                                         const std::set<config::LdapLookup>& lookups);

 private:
  std::optional<LdapAnswer> refuse_at_once(const std::string& name,
                                           const std::optional<std::string>& password) const;
  LdapAnswer ask_login(LdapServices& services, const LoginRequest& login);
  LdapAnswer refresh(LdapServices& services, const std::shared_ptr<LdapUser>& user);
  LdapUser::State state_for(LdapProfile profile, const std::optional<std::string>& password) const;
  std::chrono::milliseconds patience() const;

  const config::LdapSettings settings_;
  const Clock& clock_;
  const std::uint64_t generation_ = new_backend_generation();
  const LdapRules rules_;
  LdapServers servers_;
  LdapLoginCache cache_;
};

}  // namespace leveret::server
