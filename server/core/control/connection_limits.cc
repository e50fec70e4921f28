#include "server/core/control/connection_limits.h"

namespace leveret::server {

void ConnectionLimits::set(std::uint32_t connection_max, const config::Catalog& catalog) {
  const Lock lock(mutex_);
  connection_max_ = connection_max;
  users_ = catalog.users;
  vhosts_ = catalog.vhosts;
}

ConnectionLimits::Answer ConnectionLimits::admit(const ConnectionInfo& info) {
  const Lock lock(mutex_);
  return check_and_count(info);
}

std::optional<ConnectionLimits::Answer> ConnectionLimits::try_admit(const ConnectionInfo& info) {
  const Lock lock(mutex_);
  if (!vhosts_.contains({info.vhost})) return std::nullopt;
  Answer answer = check_and_count(info);
  if (answer.error) return std::nullopt;
  return answer;
}

ConnectionLimits::Answer ConnectionLimits::check_and_count(const ConnectionInfo& info) {
  const auto refuse = [](const std::string& text) {
    return Answer{make_error(protocol::ReplyCode::kNotAllowed, text), nullptr};
  };
  if (connection_max_ != 0 && count_ >= connection_max_) {
    return refuse("connection refused: node connection limit (" + std::to_string(connection_max_) +
                  ") is reached");
  }
  const std::shared_ptr<ObjectAccount> account = accounts_.of(info.vhost);
  if (account->exceeds_limit(Held::kConnections, account->count(Held::kConnections) + 1)) {
    return refuse("access to vhost '" + info.vhost + "' refused for user '" + info.user +
                  "': connection limit (" + std::to_string(account->limit(Held::kConnections)) +
                  ") is reached");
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
  account->add(Held::kConnections, info.extra_bytes);
  ++count_;
  return {std::nullopt, of_user.channels, account};
}

void ConnectionLimits::release(const ConnectionInfo& info) {
  const Lock lock(mutex_);
  sole_ids_.erase({info.vhost, info.sole_id});
  if (--user_counts_[info.user].connections == 0) user_counts_.erase(info.user);
  accounts_.of(info.vhost)->remove(Held::kConnections, 1, info.extra_bytes);
  --count_;
}

}  // namespace leveret::server
