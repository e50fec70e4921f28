#include "server/core/counters/object_account.h"

#include <algorithm>
#include <fmt/format.h>

namespace leveret::server {
namespace {

const HeldKind& row_of(Held kind) {
  return kHeldKinds[static_cast<std::size_t>(kind)];
}

}  // namespace

std::string count_text(Held kind, std::uint64_t count) {
  return fmt::format("{} {}{}", count, row_of(kind).noun, count == 1 ? "" : "s");
}

std::uint64_t ObjectAccount::bytes(Held kind) const {
  return count(kind) * row_of(kind).bytes_each + of(kind).extra_bytes;
}

void ObjectAccount::set_limits(const config::VhostLimits& limits) {
  for (const HeldKind& row : kHeldKinds) {
    if (row.limit != nullptr) of(row.kind).limit = limits.*row.limit;
  }
}

bool ObjectAccount::exceeds_limit(Held kind, std::uint64_t count) const {
  const std::int64_t most = limit(kind);
  return most >= 0 && std::cmp_greater(count, most);
}

std::string ObjectAccount::limit_text(Held kind) const {
  return fmt::format("{} limit in vhost '{}' ({}) is reached", row_of(kind).noun, vhost_,
                     limit(kind));
}

std::string ObjectAccount::ceiling_text(Held kind) const {
  return fmt::format(
      "memory is short, and vhost '{}' holds about {} MiB in {}; remove unused ones, or raise "
      "limits.memory_watermark",
      vhost_, std::max<std::uint64_t>(bytes(kind) >> 20, 1), count_text(kind, count(kind)));
}

void ObjectAccount::add(Held kind, std::uint64_t extra_bytes) {
  ++of(kind).count;
  of(kind).extra_bytes += extra_bytes;
}

bool ObjectAccount::try_add(Held kind, std::uint64_t extra_bytes) {
  OfKind& entry = of(kind);
  for (std::uint64_t before = entry.count; !exceeds_limit(kind, before + 1);) {
    if (!entry.count.compare_exchange_weak(before, before + 1)) continue;
    entry.extra_bytes += extra_bytes;
    return true;
  }
  return false;
}

void ObjectAccount::remove(Held kind, std::uint64_t count, std::uint64_t extra_bytes) {
  of(kind).count -= count;
  of(kind).extra_bytes -= extra_bytes;
}

void ObjectAccount::set(Held kind, std::uint64_t count, std::uint64_t extra_bytes) {
  of(kind).count = count;
  of(kind).extra_bytes = extra_bytes;
}

std::shared_ptr<ObjectAccount> ObjectAccounts::of(const std::string& vhost) {
  const Lock lock(mutex_);
  std::shared_ptr<ObjectAccount>& account = accounts_[vhost];
  if (!account) account = std::make_shared<ObjectAccount>(vhost);
  return account;
}

ObjectAccounts::List ObjectAccounts::all() {
  const Lock lock(mutex_);
  std::erase_if(accounts_, [](const auto& entry) {
    return entry.second.use_count() == 1 && entry.second->count(Held::kConnections) == 0;
  });
  List list;
  list.reserve(accounts_.size());
  for (const auto& [vhost, account] : accounts_) list.push_back(account);
  return list;
}

}  // namespace leveret::server
