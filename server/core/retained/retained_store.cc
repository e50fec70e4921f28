#include "server/core/retained/retained_store.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "protocol/base/thread.h"
#include "server/core/retained/will_vhost.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace retained {
namespace {

// A change that nobody waits for stays in memory this long, so that many share one sync.
constexpr std::chrono::milliseconds kWriteDelay{30};
constexpr std::uint64_t kCongestedBytes = 8U << 20;
// Changes are written after at most this many batches, however many subscribers are waiting.
constexpr std::size_t kSearchesPerIteration = 16;
// A search begins no further query after this time.
constexpr std::chrono::milliseconds kSearchTime{2};

// The memory that a waiting change takes.
std::uint64_t weight_of(const Change& change) {
  return sizeof(Change) + change.vhost.size() + change.row.topic.size() + change.row.alias.size() +
         (change.row.message ? change.row.message->footprint() : 0);
}

// Each run numbers its changes above those of earlier runs, unless the clock was set back.
std::uint64_t first_change_number(const Clock& clock) {
  constexpr std::uint64_t kChangesPerMs = 1U << 20;
  return static_cast<std::uint64_t>(clock.wall_ms()) * kChangesPerMs + 1;
}

}  // namespace
}  // namespace retained

RetainedStore& retained_store_of(const Loops& loops) {
  return loops.control().part<RetainedStore>();
}

RetainedStore::RetainedStore(const std::string& directory, config::DatabaseFiles& files,
                             const Clock& clock)
    : clock_(clock),
      change_at_start_(retained::first_change_number(clock)),
      writer_(directory, files, clock) {
  add_vhost(will_vhost());
  if (!writer_.open_existing()) return;
  const Lock lock(mutex_);
  is_usage_known_ = writer_.usage().has_value();
  usage_ = writer_.usage().value_or(RetainedUsage());
  // set_vhosts() then removes a vhost whose deletion was interrupted by a crash.
  for (const auto& [name, amount] : usage_) vhosts_[name] = 0;
  ensure_thread();
}

void RetainedStore::ensure_thread() {
  if (!std::exchange(is_running_, true)) thread_ = start_thread("retained", [this] { run(); });
}

void RetainedStore::stop() {
  {
    const Lock lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
  std::deque<Search> dropped;
  const Lock lock(mutex_);
  dropped.swap(searches_);
}

void RetainedStore::set_limits(const RetainedAmount& limits) {
  const Lock lock(mutex_);
  limits_ = limits;
}

void RetainedStore::set_vhosts(const std::set<std::string>& names) {
  const Lock lock(mutex_);
  for (auto at = vhosts_.begin(); at != vhosts_.end();) {
    if (names.contains(at->first) || at->first == will_vhost()) {
      ++at;
      continue;
    }
    if (is_running_ && add_change({Change::Kind::kRemoveVhost, at->first})) wake_.notify_one();
    at = vhosts_.erase(at);
  }
  for (const std::string& name : names) vhosts_.try_emplace(name, 0);
}

void RetainedStore::add_vhost(const std::string& name) {
  const Lock lock(mutex_);
  vhosts_.try_emplace(name, 0);
}

bool RetainedStore::add_change(Change change) {
  if (is_stopping_) return false;
  ensure_thread();
  const std::uint64_t waiting = waiting_bytes_ += retained::weight_of(change);
  const bool is_urgent = change.done || change.kind == Change::Kind::kRemoveVhost ||
                         waiting > retained::kCongestedBytes / 2;
  changes_.push_back(std::move(change));
  ++last_change_;
  const bool is_first = changes_.size() == 1;
  if (is_first) write_at_ = SteadyClock::now() + retained::kWriteDelay;
  if (!is_urgent) return is_first;
  return std::exchange(write_at_, {}) != SteadyClock::time_point();
}

void RetainedStore::put(std::string_view vhost, std::string_view topic, queue::MessageRef message,
                        std::uint8_t qos, PutDone done, std::string_view alias) {
  std::int64_t expires_at = 0;
  if (message && message->expiration_ms() >= 0)
    expires_at = clock_.wall_ms() + std::min(message->expiration_ms(), INT64_MAX / 2);
  Change change{Change::Kind::kPut,
                std::string(vhost),
                {0, std::string(topic), expires_at, qos, std::move(message)},
                std::move(done)};
  if (alias != topic) change.row.alias = alias;
  bool notifies = false;
  {
    const Lock lock(mutex_);
    if (const auto known = vhosts_.find(vhost); known != vhosts_.end()) {
      known->second = change.row.change = last_change_ + 1;
    } else {
      // It still goes through the queue, which keeps the callbacks in order.
      change.kind = Change::Kind::kRefused;
    }
    notifies = add_change(std::move(change));
  }
  if (notifies) wake_.notify_one();
}

void RetainedStore::flush(PutDone done) {
  {
    const Lock lock(mutex_);
    if (is_running_) {
      if (add_change({Change::Kind::kFlush, "", {}, std::move(done)})) wake_.notify_one();
      return;
    }
  }
  done(RetainResult::kStored);
}

void RetainedStore::find(RetainedQuery query, Found found) {
  find_each({std::move(query)}, last_change(),
            [found = std::move(found)](std::vector<RetainedBatch> batches) {
              found(std::move(batches.front()));
            });
}

void RetainedStore::find_each(std::vector<RetainedQuery> queries, std::uint64_t change,
                              FoundEach found) {
  {
    const Lock lock(mutex_);
    if (is_stopping_) return;
    ensure_thread();
    searches_.push_back({std::move(queries), change, std::move(found)});
  }
  wake_.notify_one();
}

std::uint64_t RetainedStore::last_change() const {
  const Lock lock(mutex_);
  return last_change_;
}

bool RetainedStore::is_since_start(std::uint64_t change) const {
  return change >= change_at_start_ && change <= last_change();
}

bool RetainedStore::is_empty(std::string_view vhost) const {
  const Lock lock(mutex_);
  const auto known = vhosts_.find(vhost);
  return known == vhosts_.end() ||
         (is_usage_known_ && known->second <= last_written_ && !usage_.contains(vhost));
}

bool RetainedStore::is_congested() const {
  return waiting_bytes_.load(std::memory_order_relaxed) > retained::kCongestedBytes;
}

RetainedUsage RetainedStore::usage() const {
  const Lock lock(mutex_);
  RetainedUsage of_vhosts = usage_;
  of_vhosts.erase(will_vhost());
  return of_vhosts;
}

void RetainedStore::run() {
  for (bool is_last = false; !is_last;) {
    Work work = wait_for_work();
    is_last = work.is_last;
    for (const Search& search : work.early_searches) answer(search);
    if (!work.changes.empty()) write(work);
    for (const Search& search : work.searches) answer(search);
    if (writer_.maintain(/*defers_checkpoints=*/checkpoint_holders_.use_count() > 1))
      publish_usage(work.last_change);
  }
  writer_.close();
}

RetainedStore::Work RetainedStore::wait_for_work() {
  const auto maintain_at = SteadyClock::now() + writer_.time_until_maintenance();
  Work work;
  Lock lock(mutex_);
  while (searches_.empty() && !is_stopping_) {
    const auto until = changes_.empty() ? maintain_at : std::min(maintain_at, write_at_);
    if (SteadyClock::now() >= until) break;
    wake_.wait_until(lock.native(), until);
  }
  for (std::size_t i = 0; i < retained::kSearchesPerIteration && !searches_.empty(); ++i) {
    const bool is_early = searches_.front().change <= last_written_;
    (is_early ? work.early_searches : work.searches).push_back(std::move(searches_.front()));
    searches_.pop_front();
  }
  // A long search must not cause a sync for each of its batches.
  const bool writes = !work.searches.empty() || is_stopping_ || SteadyClock::now() >= write_at_;
  if (writes) work.changes.swap(changes_);
  work.limits = limits_;
  work.last_change = writes ? last_change_ : last_written_;
  work.is_last = is_stopping_;
  return work;
}

void RetainedStore::answer(const Search& search) {
  const auto until = SteadyClock::now() + retained::kSearchTime;
  std::vector<RetainedBatch> batches;
  std::uint64_t bytes = 0;
  for (const RetainedQuery& query : search.queries) {
    const RetainedBatch& batch = batches.emplace_back(writer_.find(query));
    for (const RetainedMessage& found : batch.messages) bytes += found.message->footprint();
    if (batch.next || batch.failed || bytes >= query.batch_max.bytes || SteadyClock::now() > until)
      break;
  }
  search.found(std::move(batches));
}

void RetainedStore::write(Work& work) {
  std::uint64_t weight = 0;
  for (const Change& change : work.changes) weight += retained::weight_of(change);
  writer_.write(work.changes, work.limits);
  publish_usage(work.last_change);
  waiting_bytes_ -= weight;
  for (const Change& change : work.changes) {
    if (change.kind == Change::Kind::kPut && change.result != RetainResult::kStored &&
        change.vhost != will_vhost())
      ++refusals_;
    if (change.done) change.done(change.result);
  }
  work.changes.clear();
}

void RetainedStore::publish_usage(std::uint64_t last_change) {
  std::optional<RetainedUsage> usage = writer_.usage();
  const Lock lock(mutex_);
  last_written_ = last_change;
  // After an error the file is closed, and the previous figures are still the best.
  if (!usage) return;
  usage_.swap(*usage);
  is_usage_known_ = true;
}

}  // namespace leveret::server
