#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/control/control.h"
#include "server/core/queues/inspection/tail.h"

namespace leveret::server {

// The open tails of the broker. A tail ends when nobody reads it for kIdleMs. Permissions are the
// caller's concern.
//
// Home loop: control.
class Tails {
 public:
  static constexpr std::size_t kTailsMax = 32;
  static constexpr std::size_t kTailsPerUserMax = 8;
  static constexpr MonotonicMs kIdleMs = 10'000;

  // A request reaches a tail only if all four members are equal.
  struct Key {
    std::string id, user, vhost, exchange;

    bool operator==(const Key&) const = default;
  };
  enum class Opened : std::uint8_t { kYes, kNoExchange, kTooMany };
  struct Batch {
    std::vector<TailSample> samples;
    bool skipped = false;  // messages were left out
  };

  explicit Tails(Control& control) : control_(control), loop_(control.loop) {}

  // Replies when every loop takes samples.
  void open(const Key& key, const Tail::Filter& filter, const Reply<Opened>& reply);
  // Returns the samples since the last call. Empty: the tail has ended, or its exchange is gone.
  std::optional<Batch> read(const Key& key);
  // False: there is no such tail.
  bool close(const Key& key);
  bool any_on(std::string_view vhost, std::string_view exchange) const;

 private:
  struct Entry {
    Key key;
    std::shared_ptr<Tail> tail;
    std::weak_ptr<Vhost> vhost;
    MonotonicMs renewed_at = 0;
  };

  Entry* find(const Key& key);
  bool has_exchange(const Key& key) const;
  bool renew(Entry& entry);
  void invalidate_routes(const std::string& vhost);
  void send_to_loops(const std::string& vhost);
  void close_when_idle(const Key& key);

  Control& control_;
  Loop& loop_;
  std::vector<Entry> entries_;
};

}  // namespace leveret::server
