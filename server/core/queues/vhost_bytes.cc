#include "server/core/queues/vhost_bytes.h"

#include <utility>

#include "config/model/catalog.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/stored_keys.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kStreamRecountMs = 1000;

}  // namespace

ByteLimits follow_byte_limits(ByteLimits limits, const config::Catalog& before,
                              const config::Catalog& after) {
  each_difference(before.vhosts, after.vhosts,
                  [&limits](const auto& key, const auto*, const config::VhostDefinition* fresh) {
                    if (fresh == nullptr || fresh->limits.max_bytes < 0) {
                      limits.erase(key[0]);
                      return;
                    }
                    ByteLimit& limit = limits[fresh->name];
                    limit.max_bytes = fresh->limits.max_bytes;
                    if (!limit.account) limit.account = std::make_shared<ByteAccount>();
                  });
  return limits;
}

std::uint64_t message_bytes_of(const QueueHost& host) {
  if (host.settings().holds_discards || is_key_queue(host.identity().name)) return 0;
  const queue::QueueCounts counts = host.counts();
  return counts.ready_bytes + counts.unacked_bytes + counts.dead_bytes;
}

void VhostBytes::install(const ByteLimits& limits) {
  loop_.assert_home();
  const ByteLimits before = std::exchange(limits_, limits);
  const auto lacks = [](const ByteLimits& others, const auto& entry) {
    const auto at = others.find(entry.first);
    return at == others.end() || at->second.account != entry.second.account;
  };
  std::set<ByteAccount*> removed;
  std::set<ByteAccount*> added;
  for (const auto& entry : before) {
    if (lacks(limits_, entry)) removed.insert(entry.second.account.get());
  }
  for (const auto& entry : limits_) {
    if (lacks(before, entry)) added.insert(entry.second.account.get());
  }
  if (!removed.empty()) {
    std::erase_if(shares_,
                  [&](const auto& it) { return removed.contains(it.second.account.get()); });
  }
  if (!added.empty()) queues_of(loop_).for_each([this](QueueHost& host) { add(host); });
  for (ByteAccount* account : added) ++account->loops;
}

void VhostBytes::add(QueueHost& host) {
  loop_.assert_home();
  const auto limit = limits_.find(host.identity().vhost);
  if (limit == limits_.end() || shares_.contains(host.id())) return;
  shares_[host.id()].account = limit->second.account;
  count(host.id());
  if (host.stream() == nullptr) return;
  streams_.insert(host.id());
  stream_timer_.run_by(loop_.now() + kStreamRecountMs);
}

void VhostBytes::remove(const QueueId& queue) {
  loop_.assert_home();
  if (const auto share = shares_.extract(queue))
    share.mapped().account->bytes -= share.mapped().bytes;
}

void VhostBytes::note_changed(const QueueId& queue) {
  loop_.assert_home();
  if (changed_.empty()) timer_.run_by(loop_.now() + kIntervalMs);
  changed_.push_back(queue);
}

void VhostBytes::recount() {
  loop_.assert_home();
  for (const QueueId& queue : changed_) count(queue);
  changed_.clear();
}

void VhostBytes::recount_streams() {
  std::erase_if(streams_, [this](const QueueId& id) { return !shares_.contains(id); });
  for (const QueueId& id : streams_) count(id);
  if (!streams_.empty()) stream_timer_.run_by(loop_.now() + kStreamRecountMs);
}

void VhostBytes::count(const QueueId& queue) {
  const auto at = shares_.find(queue);
  if (at == shares_.end()) return;
  QueueHost& host = *queues_of(loop_).find(queue);
  const auto bytes = static_cast<std::int64_t>(message_bytes_of(host));
  at->second.account->bytes += bytes - std::exchange(at->second.bytes, bytes);
  host.report_next_change();
}

}  // namespace leveret::server
