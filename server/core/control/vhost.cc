#include "server/core/control/vhost.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "server/core/queues/dead_letters/waiting_queues.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/publish/stored_keys.h"

namespace leveret::server {

bool is_routable(std::string_view name, const QueueRecord& queue) {
  return !queue.from_arguments->delays && !queue.from_arguments->holds_discards &&
         !is_key_queue(name);
}

ExchangeRecord* Vhost::find_exchange(std::string_view exchange) {
  const auto at = exchanges.find(exchange);
  return at == exchanges.end() ? nullptr : &at->second;
}

QueueRecord* Vhost::find_queue(const std::string& queue) {
  const auto at = queues.find(queue);
  return at == queues.end() ? nullptr : &at->second;
}

QueueRecord* Vhost::find_queue(const std::string& queue, const QueueId& id) {
  QueueRecord* record = find_queue(queue);
  return record != nullptr && record->id == id ? record : nullptr;
}

std::size_t Vhost::queue_count() const {
  const auto delays = [](const auto& exchange) {
    return exchange.second.spec.delay_queue.has_value();
  };
  std::size_t waiting = 0;
  for (auto at = queues.lower_bound(kWaitingQueuePrefix);
       at != queues.end() && is_waiting_queue(at->first); ++at) {
    ++waiting;
  }
  const auto named = queues.find(kDiscardedQueue);
  const bool has_discarded = named != queues.end() && named->second.from_arguments->holds_discards;
  return queues.size() - key_queue_count() - waiting - (has_discarded ? 1 : 0) -
         static_cast<std::size_t>(std::count_if(exchanges.begin(), exchanges.end(), delays));
}

std::size_t Vhost::key_queue_count() const {
  std::size_t count = 0;
  for (auto at = queues.lower_bound(kKeyQueuePrefix); at != queues.end() && is_key_queue(at->first);
       ++at) {
    ++count;
  }
  return count;
}

std::uint64_t Vhost::count_of(Held kind) const {
  if (kind == Held::kQueues) return queue_count();
  if (kind == Held::kBindings) return routes.binding_count();
  if (kind != Held::kExchanges) return account->count(kind);
  constexpr std::string_view kReserved = "amq.";
  std::uint64_t count = exchanges.size();
  for (auto at = exchanges.lower_bound(kReserved);
       at != exchanges.end() && at->first.starts_with(kReserved); ++at) {
    --count;
  }
  return count;
}

void Vhost::update_account() const {
  if (!account) return;
  account->set(Held::kQueues, queues.size(), queue_extra_bytes);
  account->set(Held::kExchanges, count_of(Held::kExchanges),
               static_cast<std::uint64_t>(std::max<std::int64_t>(exchange_extra_bytes, 0)));
  account->set(Held::kBindings, routes.binding_count(), routes.binding_bytes());
}

ErrorResult Vhost::check_room(Held kind, std::uint64_t count, const std::string& action,
                              config::Origin by) const {
  if (count == 0) return std::nullopt;
  if (account->limit(kind) >= 0 && account->exceeds_limit(kind, count_of(kind) + count))
    return config::precondition_error("cannot " + action + ": " + account->limit_text(kind));
  update_account();
  if (by != config::Origin::kConfiguration && account->is_at_ceiling(kind))
    return config::precondition_error("cannot " + action + ": " + account->ceiling_text(kind));
  return std::nullopt;
}

Vhost* Vhosts::find(std::string_view name) const {
  loop_.assert_home();
  const auto at = vhosts_.find(name);
  return at == vhosts_.end() ? nullptr : at->second.get();
}

const Vhosts::ByName& Vhosts::all() const {
  loop_.assert_home();
  return vhosts_;
}

Vhost& Vhosts::put(const std::shared_ptr<Vhost>& vhost) {
  loop_.assert_home();
  vhosts_[vhost->name] = vhost;
  return *vhost;
}

std::shared_ptr<Vhost> Vhosts::take(const std::string& name) {
  loop_.assert_home();
  return std::move(vhosts_.extract(name).mapped());
}

}  // namespace leveret::server
