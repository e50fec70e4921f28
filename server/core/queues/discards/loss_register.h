#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/counters/discard_tally.h"

namespace leveret::server {

// A queue, an exchange or a shovel, which need not exist any more.
struct LossSite {
  std::string vhost;
  std::string_view kind;  // "queue", "exchange" or "shovel"
  std::string name;

  auto operator<=>(const LossSite&) const = default;
};

// Unintended discards of one kind at one site.
struct Loss : Discard {
  MonotonicMs last_at = 0;
  MonotonicMs next_log_at = 0;
  std::uint64_t logged = 0;  // the count in the last log line
};

// Completes "They were dropped, because ...".
std::string_view explanation_of(const Discard& discard);

// Sums the discards of the whole broker. It logs the unintended ones, and keeps each of those until
// it is dismissed or has not recurred for a day.
//
// Any thread. The loops call it when statistics are collected, and not for each message.
class LossRegister {
 public:
  static constexpr MonotonicMs kKeptMs = 86'400'000;
  // Beyond this number, the sites with the oldest losses are forgotten.
  static constexpr std::size_t kSitesMax = 10'000;
  using Losses = std::map<LossSite, std::vector<Loss>>;

  explicit LossRegister(const Clock& clock) : clock_(clock) {}

  void record(const LossSite& site, std::span<const Discard> discards);
  // Forgets the losses of the selected sites, and logs the totals that are not logged yet.
  // selects() runs under the lock, and must not block.
  void dismiss(const std::function<bool(const LossSite&)>& selects);

  // Since the start, including intended discards and deleted objects.
  DiscardCounts totals() const;
  // The unintended part of totals().
  std::uint64_t lost() const;
  std::vector<Loss> at(const LossSite& site) const;
  Losses all() const;

 private:
  void remove_old(std::vector<Loss>* losses) const;
  void make_room() LV_REQUIRES(mutex_);
  // Limits the log lines of all sites together.
  bool may_log() LV_REQUIRES(mutex_);

  const Clock& clock_;
  mutable Mutex mutex_;
  Losses losses_ LV_GUARDED_BY(mutex_);
  DiscardCounts totals_ LV_GUARDED_BY(mutex_){};
  std::uint64_t lost_ LV_GUARDED_BY(mutex_) = 0;
  MonotonicMs log_minute_ LV_GUARDED_BY(mutex_) = 0;
  int lines_in_minute_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::server
