#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/ldap/ldap_settings.h"
#include "server/runtime/net/client_stream.h"

struct ldap;

namespace leveret::server {

// A server cannot answer now, or refuses the broker's own account. Nothing follows for a user.
struct LdapUnavailable : std::runtime_error {
  explicit LdapUnavailable(const std::string& reason, bool is_timeout = false)
      : std::runtime_error(reason), timed_out(is_timeout) {}

  bool timed_out;
};

struct LdapSearch {
  enum class Scope : std::uint8_t { kEntry, kChildren, kSubtree };

  std::string base;
  Scope scope = Scope::kEntry;
  std::string filter = "(objectClass=*)";
  std::string attribute = {};  // whose values are wanted; empty: none
  int entries_max = 1;
};

struct LdapEntries {
  struct Entry {
    std::string dn;
    std::vector<std::string> values;
  };

  std::vector<Entry> entries;
  bool has_base = true;  // false: the entry LdapSearch::base does not exist
  std::string error;     // not empty: there may be more entries
};

// One connection to a directory server. OpenLDAP's library speaks the protocol, and the broker's
// own stream carries it. So timeouts and the check of certificates are those of other connections,
// whatever ldap.conf says and whichever TLS library OpenLDAP uses. Referrals are never followed.
//
// Used by one thread at a time. All functions block, and throw LdapUnavailable, after which the
// connection cannot be used.
class LdapConnection {
 public:
  // `tls` is null if the connection is not encrypted. `timeout` applies to each request.
  LdapConnection(const config::LdapServer& server, const std::shared_ptr<const TlsContext>& tls,
                 const std::string& server_name, WaitTimeout timeout);
  ~LdapConnection();
  LdapConnection(const LdapConnection&) = delete;
  LdapConnection& operator=(const LdapConnection&) = delete;

  // Returns the reason of a refusal, or an empty text. REQUIRES: the password is not empty.
  std::string bind_user(const std::string& name, const std::string& password);
  // Does nothing if that is the current account. REQUIRES: it is not the user.
  void bind_account(const config::LdapAccount& account);
  LdapEntries search(const LdapSearch& request);

 private:
  struct Io;
  struct Close {
    void operator()(ldap* session) const;
  };

  void open_session();
  void begin_request();
  // Returns the result code of the server.
  int bind(const std::string& name, const std::string& password);
  // Throws if the code says that the connection has failed, or that the server cannot work.
  void require_answer(int code) const;
  std::string describe(int code) const;

  std::optional<ClientStream> stream_;
  ClientStream::Deadline deadline_;
  std::size_t received_bytes_ = 0;          // of this request
  std::optional<LdapUnavailable> failure_;  // of the stream; the library cannot pass it on
  std::optional<config::LdapAccount> account_;
  std::unique_ptr<ldap, Close> session_;  // writes to stream_ when it is closed
};

}  // namespace leveret::server
