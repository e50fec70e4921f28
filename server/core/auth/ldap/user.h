#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "config/ldap/query.h"
#include "config/model/access.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// What the directory has said about one user. Immutable once it is shared.
struct LdapProfile {
  std::string name;        // as the directory spells it, or else in lower case
  std::string login_name;  // that has found the entry
  std::string dn;
  bool has_entry = false;     // false: the entry cannot be read, although its password was accepted
  bool is_truncated = false;  // facts were dropped, because there were too many
  config::LdapFacts facts = {};

  config::LdapVariables variables() const;
  // For a definition or a will that outlasts the login.
  std::vector<std::string> to_words() const;
  // Skips words that to_words() has not made.
  static LdapProfile from_words(const std::string& name, const std::vector<std::string>& words);
};

// The state of one directory user, which all of its connections and sessions share. Any thread.
class LdapUser {
 public:
  struct State {
    std::shared_ptr<const LdapProfile> profile;
    // Kept only if the directory has to be read with the user's own account.
    std::optional<std::string> password = {};
    std::uint64_t generation = 0;  // of the settings that have read the profile; 0: it was stored
    MonotonicMs due_at = 0;        // when the profile should be read again
  };

  // A frozen user is never read again; see LdapDirectory::resume().
  LdapUser(State state, bool is_frozen) : is_frozen_(is_frozen), state_(std::move(state)) {}

  bool is_frozen() const { return is_frozen_; }
  State state() const;
  std::shared_ptr<const LdapProfile> profile() const;
  // Changes whenever a decision about this user may have become wrong.
  std::uint64_t revision() const { return revision_; }
  // Why the directory no longer accepts this user, or an empty text.
  std::string end_reason() const;

  void replace(State fresh);
  void add_facts(const config::LdapFacts& facts);
  void end(const std::string& reason);
  // Returns true if the profile should be read now, and no other caller has been told so. That
  // caller then calls end_refresh(), which allows the next one from `retry_at` on.
  bool begin_refresh(std::uint64_t generation, MonotonicMs now);
  void end_refresh(MonotonicMs retry_at);

  // Compiling patterns costs more than a login, so the logins of one user share their rights. The
  // result of make() is kept while the revision and `generation` stay the same.
  std::shared_ptr<const config::Rights> cached_rights(
      std::uint64_t generation, const std::string& vhost,
      const std::function<std::shared_ptr<const config::Rights>(const LdapProfile&)>& make);

 private:
  const bool is_frozen_;
  std::atomic<std::uint64_t> revision_{1};
  mutable Mutex mutex_;
  State state_ LV_GUARDED_BY(mutex_);
  std::string end_reason_ LV_GUARDED_BY(mutex_);
  bool is_refreshing_ LV_GUARDED_BY(mutex_) = false;
  MonotonicMs retry_at_ LV_GUARDED_BY(mutex_) = 0;
  std::uint64_t rights_generation_ LV_GUARDED_BY(mutex_) = 0;
  std::map<std::string, std::shared_ptr<const config::Rights>> rights_ LV_GUARDED_BY(mutex_);
};

// Finds the LdapUser of a name for as long as something else keeps it. Any thread.
class LdapUsers {
 public:
  // Null: there is none.
  std::shared_ptr<LdapUser> find(const std::string& name);
  // Creates the user with `state` if there is none, or if the last one has ended.
  std::shared_ptr<LdapUser> find_or_add(const LdapUser::State& state);

 private:
  Mutex mutex_;
  std::unordered_map<std::string, std::weak_ptr<LdapUser>> by_name_ LV_GUARDED_BY(mutex_);
  std::size_t sweep_at_size_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::server
