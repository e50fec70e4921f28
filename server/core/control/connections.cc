#include "server/core/control/connections.h"

#include <utility>

namespace leveret::server {

void Connections::set_limits(std::uint32_t connection_max,
                             config::Keyed<config::UserDefinition> users) {
  loop_.assert_home();
  connection_max_ = connection_max;
  users_ = std::move(users);
}

Connections::Answer Connections::open(const ConnectionInfo& info) {
  loop_.assert_home();
  Vhost* vhost = vhosts_.find(info.vhost);
  const auto refuse = [](const std::string& text) {
    return Answer{make_error(protocol::ReplyCode::kNotAllowed, text), nullptr};
  };
  if (vhost == nullptr || vhost->leaving) return refuse("vhost " + info.vhost + " not found");
  if (info.inner) {
    ++inner_;
    if (info.listed) by_name_.emplace(info.name, info.id);
    connections_[info.id].info = info;
    return {};
  }
  if (connection_max_ != 0 && connections_.size() - inner_ >= connection_max_) {
    return refuse("connection refused: node connection limit (" + std::to_string(connection_max_) +
                  ") is reached");
  }
  const std::int64_t vhost_max = vhost->definition.limits.max_connections;
  if (vhost_max >= 0 && vhost_counts_[info.vhost] >= static_cast<std::uint64_t>(vhost_max)) {
    return refuse("access to vhost '" + info.vhost + "' refused for user '" + info.user +
                  "': connection limit (" + std::to_string(vhost_max) + ") is reached");
  }
  if (sole_ids_.contains({info.vhost, info.sole_id})) {
    return {make_error(protocol::ReplyCode::kResourceLocked,
                       "client ID '" + info.sole_id + "' is already connected to vhost '" +
                           info.vhost + "'; give each connection its own ID"),
            nullptr};
  }
  const config::UserDefinition* user = users_.get({info.user});
  const std::int64_t user_max = user == nullptr ? -1 : user->limits.max_connections;
  UserCounts& of_user = user_counts_[info.user];
  if (user_max >= 0 && of_user.connections >= static_cast<std::uint64_t>(user_max)) {
    return refuse("connection refused for user '" + info.user + "': user connection limit (" +
                  std::to_string(user_max) + ") is reached");
  }
  if (!info.sole_id.empty()) sole_ids_.emplace(info.vhost, info.sole_id);
  ++of_user.connections;
  ++vhost_counts_[info.vhost];
  by_name_.emplace(info.name, info.id);
  connections_[info.id].info = info;
  return {std::nullopt, of_user.channels};
}

std::optional<Connections::Connection> Connections::take(ConnectionId id) {
  loop_.assert_home();
  const auto taken = connections_.extract(id);
  if (!taken) return std::nullopt;
  const ConnectionInfo& info = taken.mapped().info;
  by_name_.erase({info.name, id});
  sole_ids_.erase({info.vhost, info.sole_id});
  if (info.inner) {
    --inner_;
  } else {
    if (--user_counts_[info.user].connections == 0) user_counts_.erase(info.user);
    if (--vhost_counts_[info.vhost] == 0) vhost_counts_.erase(info.vhost);
  }
  return std::move(taken.mapped());
}

Connections::Connection* Connections::find(ConnectionId id) {
  loop_.assert_home();
  const auto at = connections_.find(id);
  return at == connections_.end() ? nullptr : &at->second;
}

}  // namespace leveret::server
