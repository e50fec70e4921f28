#include "server/core/control/routes/tails.h"

#include <algorithm>

namespace leveret::server {
namespace {

// A read renews the allowance of its tail, but not more often than this.
constexpr MonotonicMs kTailRenewalMs = 200;
constexpr std::int64_t kTailBytes = std::int64_t{512} * 1024;
// About a tenth of kTailRenewalMs. The open tails share it.
constexpr std::int64_t kWorkOfAllTails = 20'000'000;

}  // namespace

void Tails::open(const Key& key, const Tail::Filter& filter, const Reply<Opened>& reply) {
  loop_.assert_home();
  if (!has_exchange(key)) return reply(loop_, Opened::kNoExchange);
  const auto own = std::count_if(entries_.begin(), entries_.end(),
                                 [&key](const Entry& it) { return it.key.user == key.user; });
  if (entries_.size() >= kTailsMax || static_cast<std::size_t>(own) >= kTailsPerUserMax)
    return reply(loop_, Opened::kTooMany);
  entries_.push_back({key, std::make_shared<Tail>(filter), control_.vhosts.all().at(key.vhost)});
  renew(entries_.back());
  send_to_loops(key.vhost);
  invalidate_routes(key.vhost);
  close_when_idle(key);
  control_.turn.when_installed([reply](Loop& last) { reply(last, Opened::kYes); });
}

std::optional<Tails::Batch> Tails::read(const Key& key) {
  loop_.assert_home();
  Entry* entry = find(key);
  if (entry == nullptr) return std::nullopt;
  if (entry->vhost.expired() || !has_exchange(key)) {
    close(key);
    return std::nullopt;
  }
  const bool skipped = loop_.now() - entry->renewed_at >= kTailRenewalMs && renew(*entry);
  if (skipped) invalidate_routes(key.vhost);
  return Batch{entry->tail->take_samples(), skipped};
}

bool Tails::close(const Key& key) {
  loop_.assert_home();
  if (std::erase_if(entries_, [&key](const Entry& it) { return it.key == key; }) == 0) return false;
  send_to_loops(key.vhost);
  return true;
}

bool Tails::any_on(std::string_view vhost, std::string_view exchange) const {
  loop_.assert_home();
  return std::any_of(entries_.begin(), entries_.end(), [&](const Entry& it) {
    return it.key.vhost == vhost && it.key.exchange == exchange;
  });
}

Tails::Entry* Tails::find(const Key& key) {
  for (Entry& entry : entries_) {
    if (entry.key == key) return &entry;
  }
  return nullptr;
}

bool Tails::has_exchange(const Key& key) const {
  const Vhost* vhost = control_.vhosts.find(key.vhost);
  return vhost != nullptr && (key.exchange.empty() || vhost->exchanges.contains(key.exchange));
}

bool Tails::renew(Entry& entry) {
  entry.renewed_at = loop_.now();
  return entry.tail->renew(kTailBytes, kWorkOfAllTails / std::ssize(entries_));
}

void Tails::invalidate_routes(const std::string& vhost) {
  Vhost& found = *control_.vhosts.find(vhost);
  found.routes.invalidate_caches();
  control_.turn.changed(found);
}

void Tails::send_to_loops(const std::string& vhost) {
  std::vector<std::shared_ptr<Tail>> tails;
  for (const Entry& entry : entries_) {
    if (entry.key.vhost == vhost) tails.push_back(entry.tail);
  }
  loop_.loops().send_to_all(
      loop_, [vhost, tails](Loop& loop) { routes_of(loop).set_tails(vhost, tails); });
}

void Tails::close_when_idle(const Key& key) {
  const Entry* entry = find(key);
  if (entry == nullptr) return;
  const MonotonicMs ends_at = entry->renewed_at + kIdleMs;
  if (loop_.now() < ends_at) {
    loop_.call_at(ends_at, [this, key](Loop&) { close_when_idle(key); });
    return;
  }
  close(key);
}

}  // namespace leveret::server
