#pragma once

#include <optional>
#include <stdexcept>
#include <string>

#include "config/model/catalog.h"
#include "config/model/shovel_settings.h"
#include "protocol/field_table.h"
#include "server/core/auth/login.h"

// The maker of a shovel is the user who last stored it. It is the entry "maker" in the table of the
// parameter, beside "value", so nothing that a client puts in the value can reach it. A shovel from
// a configuration file, from the local socket or from an older release has no maker. The same
// applies to a federation upstream, whose links act as its maker.

namespace leveret::server {

bool has_maker(const config::ParameterDefinition& parameter);
// The maker as it was stored, if there is one.
std::optional<Identity> maker_of(const config::ParameterDefinition& parameter);
bool has_stopped_maker(const config::ParameterDefinition& parameter);
// The link then does nothing until a user saves it again. REQUIRES: has_maker().
config::ParameterDefinition with_stopped_maker(const config::ParameterDefinition& parameter);
// These three return a parameter of any other component unchanged.
config::ParameterDefinition without_maker(config::ParameterDefinition parameter);
// Replaces the maker by `user`, whose request came from `peer`. A token's scopes are stored, but
// not its expiry.
config::ParameterDefinition with_maker(const config::ParameterDefinition& parameter,
                                       const Identity& user, const Peer& peer);
// `maker` is what exported_maker() returned. Throws std::invalid_argument.
config::ParameterDefinition with_imported_maker(const config::ParameterDefinition& parameter,
                                                const protocol::FieldValue& maker);
// A view of the maker, unless that was an administrator. An export includes it, so that a restore
// does not give the shovel the rights of the administrator who imports it.
std::optional<protocol::FieldTable> exported_maker(const config::ParameterDefinition& parameter);

// The parameter with the tags that its maker has now, if that is one of the broker's own users.
config::ParameterDefinition with_present_tags(const config::ParameterDefinition& parameter,
                                              const config::Keyed<config::UserDefinition>& users);

// what() names the user and the missing permission.
struct ShovelNotAllowed : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// What a shovel may do while `users` is in force. Any thread that may block, because the auth
// service may be asked.
class ShovelRights {
 public:
  ShovelRights(const config::ParameterDefinition& parameter, Users users);

  // Throws ShovelNotAllowed if the URIs, the source or the destination are not allowed. The broker
  // checks the rest on the shovel's channels. The result changes when an open connection to this
  // broker has rights that it would not get again, and so has to be replaced. Throws
  // AuthUnavailable.
  std::string check(const config::ShovelSettings& shovel) const;
  // The user of a URI without a host. Throws ShovelNotAllowed.
  Identity identity_for(const Url& uri) const;
  // Throws ShovelNotAllowed if the URI, whose host is a loopback address, logs in as a user that
  // the maker could not use from its own host.
  void check_loopback_login(const Url& uri) const;

  // Where the maker's request came from, as the auth service is told.
  const std::string& host() const { return host_; }
  bool asks_auth_service() const;
  bool may_expire() const { return maker_ && maker_->expires_at_s != 0; }

 private:
  bool is_unrestricted() const;
  [[noreturn]] void refuse_maker(const std::string& problem) const;
  // Throws ShovelNotAllowed if the maker may have no link at all. May block.
  void check_maker() const;
  std::string check_local_end(const config::ShovelSettings::End& end, const Url& uri,
                              bool is_source) const;

  Users users_;
  std::optional<Identity> maker_;
  std::string noun_;  // what errors call the parameter
  std::string host_;
  bool made_on_loopback_ = false;
  bool is_stopped_ = false;
};

// Whether the URI logs in with a client certificate instead of a password.
bool uses_external_login(const Url& uri);
// Whether messages keep their exchange and routing key in the destination queue: the URI option
// keep_routing. ShovelRights::check() refuses the option where it cannot work.
bool keeps_routing(const config::ShovelSettings& shovel);
// Whether the destination has the URI option `migration`; see MigrationSource.
bool is_migration(const config::ShovelSettings& shovel);

}  // namespace leveret::server
