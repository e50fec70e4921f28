#pragma once

#include <string>

#include "config/model/catalog.h"
#include "server/core/control/control.h"

namespace leveret::server {

// Decides whether a container's default lets other hosts log in as guest with the password guest.
// It does if that is the only login, and then for as long as that user and password exist. So
// neither an import nor a default opens guest once the operator has chosen a login.
//
// Home loop: control.
class GuestRule {
 public:
  // `last`: the last applied configuration.
  GuestRule(const config::StoredDefinitions& stored, const config::Configuration& last);

  // Call it after each change of the users or the settings. Returns whether keeps_local() changed.
  bool update(Control& control, const config::Configuration& file, const config::Catalog& in_force);
  // Guest counts as one of loopback_users, although the list lacks it.
  bool keeps_local() const { return keeps_local_; }

 private:
  bool is_stock_guest(const config::UserDefinition& user);

  std::optional<bool> stored_;
  bool is_open_ = false;
  bool keeps_local_ = false;
  // The last result of is_stock_guest(), because a hash can take a tenth of a second.
  std::string checked_hash_;
  bool is_checked_stock_ = false;
};

}  // namespace leveret::server
