#include "server/core/clients/client_objects.h"

#include <algorithm>
#include <string>
#include <utility>

#include "config/model/refusals.h"
#include "server/core/clients/connection.h"

namespace leveret::server {
namespace {

protocol::AmqpError object_refusal(Held kind, const std::string& reason) {
  // A channel that does not exist cannot carry an error.
  if (kind == Held::kChannels)
    return make_error(protocol::ReplyCode::kNotAllowed, "cannot open a channel: " + reason);
  return config::precondition_error(
      (kind == Held::kLinks ? "cannot attach a link: " : "cannot start a consumer: ") + reason);
}

}  // namespace

ClientObjects::~ClientObjects() {
  if (!account_) return;
  for (const Held kind : kKinds) account_->remove(kind, own(kind).count, own(kind).extra_bytes);
}

ClientObjects::Own& ClientObjects::own(Held kind) {
  return own_.at(static_cast<std::size_t>(std::ranges::find(kKinds, kind) - kKinds.begin()));
}

void ClientObjects::open(std::shared_ptr<ObjectAccount> account) {
  account_ = std::move(account);
  if (account_) enter_reserve_if_needed(Held::kConnections);
}

ErrorResult ClientObjects::check_room(Held kind, std::uint64_t count) const {
  if (!account_ || count == 0) return std::nullopt;
  if (account_->exceeds_limit(kind, account_->count(kind) + count))
    return object_refusal(kind, account_->limit_text(kind));
  for (const Own& of_kind : own_) count += of_kind.count;
  if (count > kFew && account_->is_at_ceiling(kind))
    return object_refusal(kind, account_->ceiling_text(kind));
  return std::nullopt;
}

ErrorResult ClientObjects::add(Held kind, std::uint64_t extra_bytes) {
  if (!account_) return std::nullopt;
  if (auto refusal = check_room(kind)) return refusal;
  if (!account_->try_add(kind, extra_bytes))
    return object_refusal(kind, account_->limit_text(kind));
  ++own(kind).count;
  own(kind).extra_bytes += extra_bytes;
  enter_reserve_if_needed(kind);
  return std::nullopt;
}

void ClientObjects::remove(Held kind, std::uint64_t extra_bytes) {
  if (!account_) return;
  --own(kind).count;
  own(kind).extra_bytes -= extra_bytes;
  account_->remove(kind, 1, extra_bytes);
}

void ClientObjects::enter_reserve_if_needed(Held kind) {
  if (!account_->is_at_ceiling(kind)) return;
  has_entered_reserve_ = true;
  connections_of(connection_.loop()).reserve().admit(connection_);
}

bool ClientObjects::uses_reserve() const {
  const auto is_at_ceiling = [this](Held kind) { return account_->is_at_ceiling(kind); };
  return has_entered_reserve_ &&
         (is_at_ceiling(Held::kConnections) || std::ranges::any_of(kKinds, is_at_ceiling));
}

}  // namespace leveret::server
