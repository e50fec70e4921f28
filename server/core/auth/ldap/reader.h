#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/core/auth/ldap/connection.h"
#include "server/core/auth/ldap/user.h"

namespace leveret::server {

// The directory does not accept a user. what() is the reason.
struct LdapRefusal : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Whether reading a user's entry or groups again needs that user's password.
bool needs_user_password(const config::LdapSettings& settings);

// Reads one user from the directory. The arguments must outlive it. All functions block, and throw
// LdapUnavailable and LdapRefusal.
class LdapReader {
 public:
  LdapReader(const config::LdapSettings& settings, LdapConnection& connection)
      : settings_(settings), connection_(connection) {}

  // Finds the user, and checks the password if there is one. The result has no facts. With
  // `needs_entry`, a user whose entry cannot be read is refused. read() may follow.
  LdapProfile find_user(const std::string& name, const std::optional<std::string>& password,
                        bool needs_entry);
  // For a user that was found before. read() may follow.
  void resume(const LdapProfile& user, const std::optional<std::string>& password);
  config::LdapFact read(const LdapProfile& user, const config::LdapLookup& lookup);

 private:
  void bind_user(const std::string& name, const std::string& dn, const std::string& password);
  void bind_query_account(bool is_bound_as_user);
  void search_entry(LdapProfile* user);
  void read_entry(LdapProfile* user, bool needs_entry);
  config::LdapFact read_groups(const LdapProfile& user, LdapSearch search,
                               const std::vector<std::string>& attributes, bool is_nested);
  // Returns whether the search has succeeded, and logs the reason if not.
  static bool check(const LdapProfile& user, const LdapSearch& search, const std::string& error);

  const config::LdapSettings& settings_;
  LdapConnection& connection_;
};

}  // namespace leveret::server
