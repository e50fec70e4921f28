#include "server/core/control/connections.h"

#include <utility>

namespace leveret::server {

ConnectionLimits::Answer Connections::open(const ConnectionInfo& info) {
  loop_.assert_home();
  const Vhost* vhost = vhosts_.find(info.vhost);
  if (vhost == nullptr || vhost->leaving)
    return {make_error(protocol::ReplyCode::kNotAllowed, "vhost " + info.vhost + " not found"),
            nullptr};
  auto answer = info.inner ? ConnectionLimits::Answer() : limits_.admit(info);
  if (!answer.error) add(info);
  return answer;
}

void Connections::add(const ConnectionInfo& info) {
  loop_.assert_home();
  if (info.inner) ++inner_;
  if (info.listed) by_name_.emplace(info.name, info.id);
  connections_[info.id].info = info;
}

std::optional<Connections::Connection> Connections::take(ConnectionId id) {
  loop_.assert_home();
  const auto taken = connections_.extract(id);
  if (!taken) return std::nullopt;
  const ConnectionInfo& info = taken.mapped().info;
  by_name_.erase({info.name, id});
  if (info.inner) {
    --inner_;
  } else {
    limits_.release(info);
  }
  return std::move(taken.mapped());
}

Connections::Connection* Connections::find(ConnectionId id) {
  loop_.assert_home();
  const auto at = connections_.find(id);
  return at == connections_.end() ? nullptr : &at->second;
}

}  // namespace leveret::server
