#include "server/tools/ctl/migrate/client_watch.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>
#include <utility>

#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/migrate/move_rule.h"

namespace leveret::ctl::migration {

void ClientWatch::read_limits() {
  const auto limit_in = [](const JsonFields& row, const char* key) {
    return row.object("value").get(key).integer().value_or(-1);
  };
  std::map<std::string, Limit> of_vhosts;
  for (const JsonFields& row : old_.list("vhost-limits")) {
    if (const std::int64_t most = limit_in(row, "max-connections"); most >= 0)
      of_vhosts[row.text("vhost")] = {most, vhost_share(row.text("vhost"))};
  }
  std::map<std::string, Limit> of_user;
  for (const JsonFields& row : old_.list("user-limits")) {
    for (const char* key : {"max-connections", "max-channels"}) {
      if (row.text_or("user") == old_.amqp_url().user && limit_in(row, key) >= 0)
        of_user[key] = {limit_in(row, key), user_share()};
    }
  }
  vhost_limits_ = std::move(of_vhosts);
  user_limits_ = std::move(of_user);
}

void ClientWatch::update(const Shovels& shovels) {
  std::int64_t total = 0;
  for (const auto& [vhost, count] : shovels.by_vhost) total += count;
  const std::int64_t least = old_.count_other_connections() - total;
  count_clients(least, least + shovels.uncertain);
  share_limits(shovels, total);
}

void ClientWatch::count_clients(std::int64_t least, std::int64_t most) {
  if (most <= 0) {
    count_ = 0;
    counted_at_ = std::chrono::steady_clock::now();
    if (!absent_since_) absent_since_ = counted_at_;
    return;
  }
  Rows listed = old_.clients();
  std::erase_if(listed, [this](const JsonFields& row) {
    return !row.has("client_properties") && row.text_or("user") == old_.amqp_url().user;
  });
  // The connections in question may all be those of shovels, so the last result stands.
  if (least <= 0 && listed.empty()) return;
  count_ = std::max<std::int64_t>(least, std::ssize(listed));
  absent_since_.reset();
  std::set<std::string> names;
  for (const JsonFields& client : listed) {
    if (names.size() == 3) break;
    const auto host = client.get("peer_host").string();
    names.insert(fmt::format("user '{}' on {}", client.text_or("user"), host.value_or("a host")));
  }
  examples_ = names.empty() ? "" : fmt::format(", such as {}", fmt::join(names, ", "));
}

void ClientWatch::share_limits(const Shovels& shovels, std::int64_t total) {
  const auto share = [&](Limit& limit, std::int64_t used) {
    const std::int64_t found =
        connection_share(limit.most, std::max<std::int64_t>(used, 0), have_left());
    // A shovel without a connection hides a client.
    limit.share = shovels.uncertain > 0 ? std::min(limit.share, found) : found;
  };
  if (!vhost_limits_.empty()) {
    std::map<std::string, std::int64_t> used;
    for (const JsonFields& row : old_.list("connections?disable_stats=true&columns=vhost"))
      ++used[row.text_or("vhost")];
    for (const auto& [vhost, count] : shovels.by_vhost) used[vhost] -= count;
    for (auto& [vhost, limit] : vhost_limits_)
      share(limit, used[vhost] - (old_.is_connected(vhost) ? 1 : 0));
  }
  for (auto& [key, limit] : user_limits_) {
    // Each connection of the migration has one channel.
    std::int64_t used = -total - old_.connection_count();
    // Without the column vhost, the list also has the vhosts that --vhost leaves out.
    for (const JsonFields& row :
         old_.list(key == "max-channels" ? "connections?columns=user,channels"
                                         : "connections?disable_stats=true&columns=user")) {
      if (row.text_or("user") == old_.amqp_url().user)
        used += row.get("channels").integer().value_or(1);
    }
    share(limit, used);
  }
  old_.limit_connections(std::max<std::int64_t>(user_share() / 2, 1));
  if (user_share() == 0) old_.disconnect();
  for (const auto& [vhost, limit] : vhost_limits_) {
    if (limit.share == 0) old_.disconnect(vhost);
  }
}

std::int64_t ClientWatch::vhost_share(const std::string& vhost) const {
  return vhost_limits_.contains(vhost) ? vhost_limits_.at(vhost).share : INT64_MAX;
}

std::int64_t ClientWatch::user_share() const {
  std::int64_t least = INT64_MAX;
  for (const auto& [key, limit] : user_limits_) least = std::min(least, limit.share);
  return least;
}

bool ClientWatch::may_connect(const std::string& vhost) const {
  return vhost_share(vhost) > 0 && user_share() > 0;
}

bool ClientWatch::allows_shovels(const std::string& vhost, std::int64_t in_vhost,
                                 std::int64_t in_all) const {
  // The other half of the user's share is for the OldBroker.
  return in_vhost < vhost_share(vhost) && in_all <= user_share() / 2;
}

std::string ClientWatch::describe() const {
  return fmt::format("RabbitMQ has {}{}. Point the consumers at Leveret, then the publishers.",
                     count_of(count_, "client connection"), examples_);
}

std::string ClientWatch::describe_limit(const std::string& vhost) const {
  const bool of_vhost = vhost_share(vhost) <= user_share();
  return fmt::format(
      "The connection limits of {} '{}' in RabbitMQ leave no room for the migration. Raise them, "
      "or move more clients.",
      of_vhost ? "vhost" : "user", of_vhost ? vhost : *old_.amqp_url().user);
}

}  // namespace leveret::ctl::migration
