#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/exchange_rules.h"
#include "exchange/types/deduplication_arrival.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "protocol/base/mutex.h"
#include "protocol/base/persistent/hash.h"

namespace leveret::exchange {

inline constexpr std::string_view kCacheTtlHeader = "x-cache-ttl";
// For how many milliseconds a message wants its value remembered. Empty: it does not say.
std::optional<std::int64_t> own_cache_ttl(protocol::FieldTable headers);

// The values that an x-message-deduplication exchange has seen lately.
//
// All loops share it: each call takes its mutex, for one look-up. When it is full, the value that
// came first goes (the plugin: any). Expired values leave memory with the next enter().
class DeduplicationCache {
 public:
  // `clock` outlives the cache.
  DeduplicationCache(const config::DeduplicationSettings& settings, const Clock& clock);

  // False: the value is in already, and stays as it was. Else it is in from now on, for `ttl_ms`,
  // by default that of the cache; with 0 or less it is not kept at all.
  bool enter(std::string_view value, std::optional<std::int64_t> ttl_ms, Arrival arrival = {});
  void forget(std::string_view value);
  bool contains(std::string_view value) const;
  // With those that have expired since the last enter().
  std::size_t size() const;
  const config::DeduplicationSettings& settings() const { return settings_; }

  // Claims; see DeduplicationClaims. A claim takes no room in the cache, so a message that is
  // refused makes it forget nothing.

  // Becomes true when the queues have accepted the message that holds a claim.
  using Accepted = std::shared_ptr<std::atomic<bool>>;
  struct Answer {
    bool duplicate = false;
    bool claimed = false;
    Accepted original = {};  // of a duplicate whose original is undecided
    std::optional<QueueId> key_queue = {};
  };
  // If the answer says so, the value is claimed until accept() or release(). With null it is only
  // looked up. A message that returns passes without a claim. A durable message takes the value
  // over from an original that is not.
  Answer claim(const std::string& value, const Accepted& accepted, Arrival arrival);
  // Corrects Arrival::durable of an open claim.
  void note_durable(const std::string& value, const Accepted& claim);
  // Ends the claim and enters the value.
  void accept(const std::string& value, const Accepted& claim, std::optional<std::int64_t> ttl_ms,
              Arrival arrival);
  void release(const std::string& value, const Accepted& claim);

  // The queue that stores the values. Empty: they are in memory only.
  std::optional<QueueId> key_queue() const;
  void set_key_queue(std::optional<QueueId> queue);

 private:
  struct Entry;
  using ByAge = std::list<Entry>;
  using ByExpiry = std::multimap<MonotonicMs, ByAge::iterator>;
  struct Entry {
    std::string value;
    ByExpiry::iterator expiry;  // end(): it does not expire
    Arrival arrival;
  };
  struct OpenClaim {
    Accepted accepted;
    Arrival arrival;
  };
  struct Hash {
    using is_avalanching = void;
    std::size_t operator()(std::string_view value) const { return hash_bytes(value); }
  };

  bool insert(std::string_view value, std::optional<std::int64_t> ttl_ms, Arrival arrival)
      LV_REQUIRES(mutex_);
  void end_claim(const std::string& value, const Accepted& claim) LV_REQUIRES(mutex_);
  void drop_expired(MonotonicMs now) LV_REQUIRES(mutex_);
  void drop(ByAge::iterator entry) LV_REQUIRES(mutex_);

  const config::DeduplicationSettings settings_;
  const Clock& clock_;
  mutable Mutex mutex_;
  // The keys of by_value_ are the strings of by_age_.
  ByAge by_age_ LV_GUARDED_BY(mutex_);
  ByExpiry by_expiry_ LV_GUARDED_BY(mutex_);
  boost::unordered_flat_map<std::string_view, ByAge::iterator, Hash> by_value_
      LV_GUARDED_BY(mutex_);
  boost::unordered_flat_map<std::string, OpenClaim, Hash> claimed_ LV_GUARDED_BY(mutex_);
  std::optional<QueueId> key_queue_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::exchange
