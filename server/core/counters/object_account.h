#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/definitions.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// What clients create in a vhost, apart from messages.
enum class Held : std::uint8_t {
  kConnections,
  kChannels,
  kConsumers,
  kLinks,  // of AMQP 1.0
  kQueues,
  kExchanges,
  kBindings,
};

struct HeldKind {
  Held kind;
  std::string_view noun;
  std::uint64_t bytes_each;                  // measured, with short names and no arguments
  std::int64_t config::VhostLimits::*limit;  // null: it has none
};

inline constexpr auto kHeldKinds = std::to_array<HeldKind>({
    {Held::kConnections, "connection", 4500, &config::VhostLimits::max_connections},
    {Held::kChannels, "channel", 1800, &config::VhostLimits::max_channels},
    {Held::kConsumers, "consumer", 1200, &config::VhostLimits::max_consumers},
    {Held::kLinks, "link", 600, nullptr},
    {Held::kQueues, "queue", 3000, &config::VhostLimits::max_queues},
    {Held::kExchanges, "exchange", 1300, &config::VhostLimits::max_exchanges},
    {Held::kBindings, "binding", 220, &config::VhostLimits::max_bindings},
});

inline constexpr std::uint64_t kNoCeiling = UINT64_MAX;

// Counts the objects of one vhost, and estimates their memory. It serves the vhost's limits, and
// the ceiling that ObjectMemory sets while memory is short. `extra_bytes` is the memory of names
// and arguments. Any thread.
class ObjectAccount {
 public:
  explicit ObjectAccount(std::string vhost) : vhost_(std::move(vhost)) {}

  const std::string& vhost() const { return vhost_; }
  std::uint64_t count(Held kind) const { return of(kind).count; }
  std::uint64_t bytes(Held kind) const;

  void set_limits(const config::VhostLimits& limits);
  // Negative: there is none.
  std::int64_t limit(Held kind) const { return of(kind).limit; }
  bool exceeds_limit(Held kind, std::uint64_t count) const;
  void set_ceiling(std::uint64_t bytes) { ceiling_ = bytes; }
  bool is_at_ceiling(Held kind) const { return bytes(kind) >= ceiling_; }
  // These two explain a refusal.
  std::string limit_text(Held kind) const;
  std::string ceiling_text(Held kind) const;

  void add(Held kind, std::uint64_t extra_bytes);
  // False: the limit is reached, and nothing is counted.
  bool try_add(Held kind, std::uint64_t extra_bytes);
  void remove(Held kind, std::uint64_t count, std::uint64_t extra_bytes);
  // For the kinds that only the control loop creates.
  void set(Held kind, std::uint64_t count, std::uint64_t extra_bytes);

 private:
  struct OfKind {
    std::atomic<std::uint64_t> count{0};
    std::atomic<std::uint64_t> extra_bytes{0};
    std::atomic<std::int64_t> limit{-1};
  };

  OfKind& of(Held kind) { return kinds_[static_cast<std::size_t>(kind)]; }
  const OfKind& of(Held kind) const { return kinds_[static_cast<std::size_t>(kind)]; }

  const std::string vhost_;
  std::array<OfKind, kHeldKinds.size()> kinds_;
  std::atomic<std::uint64_t> ceiling_{kNoCeiling};  // bytes, for each kind
};

// The accounts of all vhosts. That of a deleted vhost lasts until its connections have closed.
// Any thread.
class ObjectAccounts {
 public:
  using List = std::vector<std::shared_ptr<ObjectAccount>>;

  // Creates the account if necessary.
  std::shared_ptr<ObjectAccount> of(const std::string& vhost);
  List all();

 private:
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<ObjectAccount>> accounts_ LV_GUARDED_BY(mutex_);
};

// Such as "1 queue" or "20 channels".
std::string count_text(Held kind, std::uint64_t count);

}  // namespace leveret::server
