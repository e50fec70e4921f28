#include "server/core/queues/discards/loss_register.h"

#include <algorithm>
#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

void log_loss(const LossSite& site, Loss& loss, bool is_final) {
  if (std::exchange(loss.logged, loss.count) == loss.count) return;
  log_of(LogArea::kQueue)
      .warn("{} '{}' in vhost '{}' has discarded {} {}{} {}, because {}{}", site.kind,
            site.name.empty() ? "amq.default" : site.name, site.vhost, loss.count,
            loss.dead_letter ? "dead letter" : "message", loss.count == 1 ? "" : "s",
            is_final ? "in total" : "so far", explanation_of(loss),
            is_final ? "" : "; see `leveretctl attention`");
}

}  // namespace

std::string_view explanation_of(const Discard& discard) {
  if (!discard.because.empty()) return discard.because;
  switch (discard.reason) {
    case DiscardReason::kUnroutable:
      return "no binding matched";
    case DiscardReason::kExpired:
      return "the message TTL was exceeded";
    case DiscardReason::kOverflow:
      return "the queue reached its length limit";
    case DiscardReason::kRejected:
      return "a consumer sent a reject or nack without requeue";
    case DiscardReason::kDeliveryLimit:
      return "the delivery limit was exceeded";
    case DiscardReason::kDeadLetterCycle:
      return "the dead-letter route forms a cycle";
    case DiscardReason::kDuplicate:
      return "the deduplication value was already known";
    case DiscardReason::kPurged:
      return "the queue was purged";
    case DiscardReason::kQueueDeleted:
      return "the queue was deleted";
    case DiscardReason::kUndeliverable:
      break;
  }
  return "the delivery was not possible";
}

void LossRegister::record(const LossSite& site, std::span<const Discard> discards) {
  constexpr MonotonicMs kLogAgainMs = 600'000;
  const Lock lock(mutex_);
  for (const Discard& discard : discards) {
    totals_[index_of(discard.reason)] += discard.count;
    if (discard.intended) continue;
    lost_ += discard.count;
    if (losses_.size() >= kSitesMax && !losses_.contains(site)) make_room();
    std::vector<Loss>& losses = losses_[site];
    remove_old(&losses);
    auto loss = std::ranges::find_if(losses, [&](const Loss& it) { return it.is_like(discard); });
    if (loss == losses.end()) {
      loss = losses.insert(loss, {discard});
    } else {
      loss->count += discard.count;
    }
    loss->last_at = clock_.now_ms();
    if (loss->last_at < loss->next_log_at || !may_log()) continue;
    loss->next_log_at = loss->last_at + kLogAgainMs;
    log_loss(site, *loss, /*is_final=*/false);
  }
}

bool LossRegister::may_log() {
  constexpr int kLinesPerMinute = 60;
  const MonotonicMs minute = clock_.now_ms() / 60'000;
  if (std::exchange(log_minute_, minute) != minute) lines_in_minute_ = 0;
  return ++lines_in_minute_ <= kLinesPerMinute;
}

// Forgets a tenth at once, so that the search is rare.
void LossRegister::make_room() {
  std::vector<std::pair<MonotonicMs, Losses::iterator>> sites;
  for (auto at = losses_.begin(); at != losses_.end(); ++at)
    sites.emplace_back(std::ranges::max(at->second, {}, &Loss::last_at).last_at, at);
  const auto end = sites.begin() + kSitesMax / 10;
  std::nth_element(sites.begin(), end, sites.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  for (auto at = sites.begin(); at != end; ++at) losses_.erase(at->second);
}

void LossRegister::remove_old(std::vector<Loss>* losses) const {
  std::erase_if(*losses,
                [now = clock_.now_ms()](const Loss& it) { return now - it.last_at >= kKeptMs; });
}

void LossRegister::dismiss(const std::function<bool(const LossSite&)>& selects) {
  const Lock lock(mutex_);
  for (auto at = losses_.begin(); at != losses_.end();) {
    if (!selects(at->first)) {
      ++at;
      continue;
    }
    for (Loss& loss : at->second) log_loss(at->first, loss, /*is_final=*/true);
    at = losses_.erase(at);
  }
}

DiscardCounts LossRegister::totals() const {
  const Lock lock(mutex_);
  return totals_;
}

std::uint64_t LossRegister::lost() const {
  const Lock lock(mutex_);
  return lost_;
}

std::vector<Loss> LossRegister::at(const LossSite& site) const {
  const Lock lock(mutex_);
  const auto found = losses_.find(site);
  if (found == losses_.end()) return {};
  std::vector<Loss> losses = found->second;
  remove_old(&losses);
  return losses;
}

LossRegister::Losses LossRegister::all() const {
  Lock lock(mutex_);
  Losses all = losses_;
  lock.unlock();
  for (auto& [site, losses] : all) remove_old(&losses);
  std::erase_if(all, [](const auto& entry) { return entry.second.empty(); });
  return all;
}

}  // namespace leveret::server
