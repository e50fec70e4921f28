#include "server/core/control/loading/guest_rule.h"

#include <algorithm>
#include <utility>

#include "config/model/password.h"
#include "protocol/base/words.h"
#include "server/core/control/loading/file_origins.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

namespace {

constexpr const char* kGuestOpenSwitch = "guest-open";

}  // namespace

GuestRule::GuestRule(const config::StoredDefinitions& stored, const config::Configuration& last)
    : stored_(stored_switch(stored, kGuestOpenSwitch)),
      is_open_(stored_.value_or(!stored.vhosts.empty() && last.applied.version == 0 &&
                                !has_word(last.settings.loopback_users, "guest"))) {}

bool GuestRule::is_stock_guest(const config::UserDefinition& user) {
  if (user.name != "guest") return false;
  if (std::exchange(checked_hash_, user.password_hash) != user.password_hash)
    is_checked_stock_ = config::verify_password(user, "guest");
  return is_checked_stock_;
}

bool GuestRule::update(Control& control, const config::Configuration& file,
                       const config::Catalog& in_force) {
  control.loop.assert_home();
  const config::UserDefinition* guest = in_force.users.get({"guest"});
  const bool is_exposed = !has_word(file.settings.loopback_users, "guest") && guest != nullptr &&
                          is_stock_guest(*guest);
  if (!is_exposed || !file.opens_guest_by_default || file.loopback_users_configured) {
    is_open_ = is_exposed;
  } else if (!is_open_) {
    const auto& users = file.definitions.users;
    is_open_ = users.size() == 1 && is_stock_guest(users.front()) &&
               (guest->built_in || in_force.users.size() == 1);
  }
  if (stored_.value_or(false) != is_open_) {
    control.turn.record(switch_noted(kGuestOpenSwitch, is_open_));
    control.turn.record_undo(
        [this, before = std::exchange(stored_, is_open_)] { stored_ = before; });
  }
  const bool is_local = is_exposed && !is_open_;
  if (std::exchange(keeps_local_, is_local) == is_local) return false;
  if (is_local) {
    log_of(LogArea::kAuth)
        .warn(
            "guest has the password guest, and another login was chosen, so guest can log in only "
            "from inside the container; `loopback_users: none` changes that");
  }
  return true;
}

}  // namespace leveret::server
