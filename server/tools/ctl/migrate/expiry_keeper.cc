#include "server/tools/ctl/migrate/expiry_keeper.h"

#include <exception>
#include <utility>

namespace leveret::ctl::migration {

ExpiryKeeper::~ExpiryKeeper() {
  done_ = true;
  if (thread_.joinable()) thread_.join();
}

void ExpiryKeeper::keep(Expiries queues) {
  if (!queues.empty() && !thread_.joinable()) thread_ = std::thread([this] { run(); });
  const Lock lock(mutex_);
  queues_ = std::move(queues);
}

ExpiryKeeper::Expiries ExpiryKeeper::queues() const {
  const Lock lock(mutex_);
  return queues_;
}

void ExpiryKeeper::run() {
  using std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kRound{200};
  std::map<QueueName, steady_clock::time_point> renewed_at;
  for (; !done_; std::this_thread::sleep_for(kRound)) {
    const auto start = steady_clock::now();
    // Short expiries come first, so that thousands of MQTT sessions do not delay them.
    std::multimap<std::chrono::milliseconds, QueueName> due;
    for (const auto& [id, expiry] : queues()) {
      const auto last = renewed_at.find(id);
      if (last == renewed_at.end() ||
          std::chrono::floor<std::chrono::milliseconds>(start - last->second) >= expiry / 4)
        due.emplace(expiry, id);
    }
    for (const auto& [expiry, id] : due) {
      if (done_ || steady_clock::now() >= start + kRound) break;
      try {
        new_.renew_expiry(id);
      } catch (const Outage&) {
        break;
      } catch (const std::exception&) {
        // If the queue expires with moved messages, its balance shows them as missing.
      }
      renewed_at[id] = start;
    }
  }
}

}  // namespace leveret::ctl::migration
