#include "server/core/clients/holders.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <spdlog/spdlog.h>
#include <string_view>
#include <utility>

#include "server/core/clients/connection.h"
#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

constexpr std::size_t kHoldersShown = 3;

class HolderSums {
 public:
  Holder& of(const std::string& vhost, Holder::Kind kind) {
    return sums_.try_emplace({vhost, kind}, Holder{vhost, kind}).first->second;
  }
  void add(const std::string& vhost, Holder::Kind kind, Holder::Part part) {
    if (part.bytes == 0) return;
    Holder& holder = of(vhost, kind);
    holder.bytes += part.bytes;
    add_part(holder, std::move(part));
  }
  static void add_part(Holder& holder, Holder::Part part) {
    const auto at =
        std::ranges::upper_bound(holder.parts, part.bytes, std::greater(), &Holder::Part::bytes);
    holder.parts.insert(at, std::move(part));
    if (holder.parts.size() > kHoldersShown) holder.parts.pop_back();
  }
  std::vector<Holder> list() const {
    std::vector<Holder> all;
    all.reserve(sums_.size());
    for (const auto& [key, holder] : sums_) all.push_back(holder);
    return all;
  }

 private:
  std::map<std::pair<std::string, Holder::Kind>, Holder> sums_;
};

void add_queue_holder(HolderSums& sums, QueueHost& host, Resource resource) {
  const QueueState state = host.report(/*with_details=*/false);
  const queue::QueueCounts& depth = state.depth;
  if (state.messages() + depth.dead == 0) return;
  const bool is_memory = resource == Resource::kMemory;
  const std::uint64_t delayed = state.selection ? state.selection->delayed : 0;
  const bool is_unacked = is_memory && depth.unacked + depth.paged > depth.ready + delayed;
  sums.add(host.identity().vhost, is_unacked ? Holder::Kind::kUnacked : Holder::Kind::kMessages,
           {host.identity().name, is_memory ? state.memory : state.bytes()});
}

void add_connection_holder(HolderSums& sums, const Connection& connection) {
  const std::uint64_t in_transactions = connection.transaction_bytes();
  const std::uint64_t in_output = connection.unread_output_bytes();
  const ClientContext& client = connection.client();
  if (in_transactions + in_output == 0 || client.vhost() == nullptr) return;
  const std::string name = connection.name();
  sums.add(client.vhost_name(), Holder::Kind::kTransactions,
           {name, in_transactions, client.user()});
  sums.add(client.vhost_name(), Holder::Kind::kOutput, {name, in_output, client.user()});
}

// Empty: the viewer must not see it.
std::string label_of_part(const Holder& holder, const Holder::Part& part, const Viewer& viewer) {
  if (holder.kind == Holder::Kind::kObjects) return part.name;
  if (holder.kind == Holder::Kind::kTransactions || holder.kind == Holder::Kind::kOutput) {
    if (!viewer.clients_of_user(part.user)) return "";
    return fmt::format("connection '{}' of user '{}'", part.name, part.user);
  }
  if (!viewer.queues_of_vhost(holder.vhost)) return "";
  return fmt::format("queue '{}'", part.name);
}

std::string binary_size_text(std::uint64_t bytes) {
  constexpr std::uint64_t kShownInKibibytes = std::uint64_t{10} << 20;
  return bytes < kShownInKibibytes ? fmt::format("{} KiB", (bytes + 1023) >> 10)
                                   : fmt::format("{} MiB", bytes >> 20);
}

void log_holders(Loop& control, Resource resource) {
  gather<Holder>(
      control, [resource](Loop& loop) { return holders_on(loop, resource); },
      [resource](Loop& back, const std::vector<Holder>& of_loops) {
        const std::vector<Holder> largest =
            largest_holders(of_loops, resource, back.part<Control>().accounts);
        if (largest.empty()) return;
        spdlog::warn("{} alarm, largest holders: {}",
                     resource == Resource::kMemory ? "memory" : "disk",
                     describe_holders(largest, {}, binary_size_text));
      });
}

}  // namespace

std::vector<Holder> holders_on(Loop& loop, Resource resource) {
  HolderSums sums;
  queues_of(loop).for_each([&](QueueHost& host) { add_queue_holder(sums, host, resource); });
  if (resource == Resource::kMemory) {
    const LoopConnections& connections = connections_of(loop);
    for (const ConnectionId id : connections.ids())
      add_connection_holder(sums, *connections.find(id));
  }
  return sums.list();
}

std::vector<Holder> largest_holders(const std::vector<Holder>& of_loops, Resource resource,
                                    ObjectAccounts& accounts) {
  HolderSums sums;
  for (const Holder& of_loop : of_loops) {
    Holder& sum = sums.of(of_loop.vhost, of_loop.kind);
    sum.bytes += of_loop.bytes;
    for (const Holder::Part& part : of_loop.parts) HolderSums::add_part(sum, part);
  }
  std::uint64_t least_bytes = 0;
  if (resource == Resource::kMemory) {
    // A smaller holder has not caused the alarm.
    least_bytes = resident_memory() / 100;
    for (const auto& account : accounts.all()) {
      for (const HeldKind& row : kHeldKinds) {
        sums.add(account->vhost(), Holder::Kind::kObjects,
                 {count_text(row.kind, account->count(row.kind)), account->bytes(row.kind)});
      }
    }
  }
  std::vector<Holder> all = sums.list();
  std::erase_if(all, [least_bytes](const Holder& it) { return it.bytes < least_bytes; });
  std::ranges::stable_sort(all, std::greater(), &Holder::bytes);
  all.resize(std::min(all.size(), kHoldersShown));
  return all;
}

std::string describe_holders(const std::vector<Holder>& holders, const Viewer& viewer,
                             std::string (*size_text)(std::uint64_t)) {
  constexpr std::array kKindNames{"objects", "open transactions", "unread output",
                                  "unacked messages", "messages"};
  std::vector<std::string> clauses;
  for (const Holder& holder : holders) {
    const bool is_named = viewer.vhost(holder.vhost);
    std::vector<std::string> parts;
    for (const Holder::Part& part : holder.parts) {
      const std::string label = is_named ? label_of_part(holder, part, viewer) : "";
      if (!label.empty()) parts.push_back(fmt::format("{}: {}", label, size_text(part.bytes)));
    }
    clauses.push_back(fmt::format(
        "{} holds {} in {}{}", is_named ? "vhost '" + holder.vhost + "'" : "another vhost",
        size_text(holder.bytes), kKindNames.at(static_cast<std::size_t>(holder.kind)),
        parts.empty() ? "" : fmt::format(" ({})", fmt::join(parts, ", "))));
  }
  return fmt::to_string(fmt::join(clauses, "; "));
}

void HolderLog::note_alarm(Loop& control, bool memory_low, bool disk_low) {
  constexpr MonotonicMs kQuietMs = 10'000;
  for (const Resource resource : {Resource::kMemory, Resource::kDisk}) {
    MonotonicMs& quiet_until = quiet_until_.at(static_cast<std::size_t>(resource));
    if (!(resource == Resource::kMemory ? memory_low : disk_low) || control.now() < quiet_until)
      continue;
    quiet_until = control.now() + kQuietMs;
    log_holders(control, resource);
  }
}

}  // namespace leveret::server
