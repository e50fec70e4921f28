#include "server/core/control/connection_limits.h"

namespace leveret::server {

void ConnectionLimits::set(std::uint32_t connection_max, const config::Catalog& catalog) {
  const Lock lock(mutex_);
  connection_max_ = connection_max;
  users_ = catalog.users;
  vhosts_ = catalog.vhosts;
}

ConnectionLimits::Answer ConnectionLimits::admit(const ConnectionInfo& info,
                                                 const config::VhostDefinition& vhost) {
  const Lock lock(mutex_);
  return check_and_count(info, vhost);
}

std::optional<ConnectionLimits::Answer> ConnectionLimits::try_admit(const ConnectionInfo& info) {
  const Lock lock(mutex_);
  const config::VhostDefinition* vhost = vhosts_.get({info.vhost});
  if (vhost == nullptr) return std::nullopt;
  Answer answer = check_and_count(info, *vhost);
  if (answer.error) return std::nullopt;
  return answer;
}

ConnectionLimits::Answer ConnectionLimits::check_and_count(const ConnectionInfo& info,
                                                           const config::VhostDefinition& vhost) {
  const auto refuse = [](const std::string& text) {
    return Answer{make_error(protocol::ReplyCode::kNotAllowed, text), nullptr};
  };
  if (connection_max_ != 0 && count_ >= connection_max_) {
    return refuse("connection refused: node connection limit (" + std::to_string(connection_max_) +
                  ") is reached");
  }
  const std::int64_t vhost_max = vhost.limits.max_connections;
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
  ++count_;
  return {std::nullopt, of_user.channels};
}

void ConnectionLimits::release(const ConnectionInfo& info) {
  const Lock lock(mutex_);
  sole_ids_.erase({info.vhost, info.sole_id});
  if (--user_counts_[info.user].connections == 0) user_counts_.erase(info.user);
  if (--vhost_counts_[info.vhost] == 0) vhost_counts_.erase(info.vhost);
  --count_;
}

}  // namespace leveret::server
