#include "server/core/clients/consume/unacked_deliveries.h"

#include <algorithm>
#include <utility>

namespace leveret::server {
namespace {

// Below this many marks a rebuild is not worth it.
constexpr std::size_t kRebuildFrom = 1024;
// So many sources are searched without an index.
constexpr std::size_t kFewSources = 8;

}  // namespace

void UnackedDeliveries::choose_source(const Source& source) {
  auto& [entries, sources, last_source, by_source] = *state_;
  if (sources.size() <= kFewSources) {
    last_source = static_cast<std::uint32_t>(std::ranges::find(sources, source) - sources.begin());
    if (last_source == sources.size()) sources.push_back(source);
    return;
  }
  for (auto i = static_cast<std::uint32_t>(by_source.size()); i < sources.size(); ++i)
    by_source.emplace(sources[i], i);
  last_source = by_source.try_emplace(source, sources.size()).first->second;
  if (last_source < sources.size()) return;
  sources.push_back(source);
  if (sources.size() > kRebuildFrom + 2 * entries.size()) forget_unused_sources();
}

void UnackedDeliveries::forget_unused_sources() {
  const std::vector<Source> old = std::exchange(state_->sources, {});
  const Source newest = old[state_->last_source];
  state_->by_source = {};
  for (Packed& packed : state_->entries) {
    if (packed.is_settled()) continue;
    choose_source(old[packed.source]);
    packed.source = state_->last_source;
  }
  choose_source(newest);
}

UnackedDeliveries::Entries::iterator UnackedDeliveries::find(std::uint64_t tag) const {
  Entries& entries = state_->entries;
  const std::uint64_t guess = tag - entries.front().tag;
  auto at = entries.begin();
  if (guess != 0) {
    at = guess < entries.size() && entries[guess].tag == tag
             ? at + static_cast<std::ptrdiff_t>(guess)
             : std::ranges::lower_bound(entries, tag, {}, &Packed::tag);
  }
  return at == entries.end() || at->tag != tag || at->is_settled() ? entries.end() : at;
}

bool UnackedDeliveries::take(std::uint64_t tag, std::vector<Entry>* out) {
  if (empty()) return false;
  const auto at = find(tag);
  if (at == state_->entries.end()) return false;
  out->push_back(unpack(*at));
  at->source = Packed::kSettled;
  --alive_;
  drop_settled();
  return true;
}

bool UnackedDeliveries::take_up_to(std::uint64_t tag, std::vector<Entry>* out) {
  if (tag == 0) {
    take_all(out);
    return true;
  }
  if (empty() || find(tag) == state_->entries.end()) return false;
  for (Entries& entries = state_->entries; !entries.empty() && entries.front().tag <= tag;
       entries.pop_front()) {
    if (entries.front().is_settled()) continue;
    out->push_back(unpack(entries.front()));
    --alive_;
  }
  drop_settled();
  return true;
}

void UnackedDeliveries::take_range(std::uint64_t first, std::uint64_t last,
                                   std::vector<Entry>* out) {
  if (empty()) return;
  Entries& entries = state_->entries;
  auto at = entries.begin();
  if (at->tag < first) at = std::ranges::lower_bound(entries, first, {}, &Packed::tag);
  for (; at != entries.end() && at->tag <= last; ++at) {
    if (at->is_settled()) {
      ++skipped_;
      continue;
    }
    out->push_back(unpack(*at));
    at->source = Packed::kSettled;
    --alive_;
  }
  if (skipped_ > entries.size()) {
    skipped_ = 0;
    std::erase_if(entries, [](const Packed& packed) { return packed.is_settled(); });
  }
  drop_settled();
}

void UnackedDeliveries::take_all(std::vector<Entry>* out) {
  if (empty()) return;
  for (const Packed& packed : state_->entries) {
    if (!packed.is_settled()) out->push_back(unpack(packed));
  }
  state_->entries.clear();
  alive_ = 0;
}

std::uint64_t UnackedDeliveries::step_toward(std::uint64_t tag) const {
  if (alive_ <= kStep || (tag != 0 && find(tag) == state_->entries.end())) return tag;
  std::size_t left = kStep;
  for (const Packed& packed : state_->entries) {
    if (packed.tag == tag || (!packed.is_settled() && --left == 0)) return packed.tag;
  }
  return tag;
}

std::uint64_t UnackedDeliveries::newest_tag() const {
  return std::find_if(state_->entries.rbegin(), state_->entries.rend(),
                      [](const Packed& packed) { return !packed.is_settled(); })
      ->tag;
}

void UnackedDeliveries::put_back(std::vector<Entry> entries) {
  if (entries.empty()) return;
  alive_ += entries.size();
  std::erase_if(state_->entries, [](const Packed& packed) { return packed.is_settled(); });
  for (const Entry& entry : entries) state_->entries.push_back(pack(entry));
  std::ranges::sort(state_->entries, {}, &Packed::tag);
}

void UnackedDeliveries::drop_settled() {
  Entries& entries = state_->entries;
  while (!entries.empty() && entries.front().is_settled()) entries.pop_front();
  if (entries.size() > kRebuildFrom && entries.size() > alive_ * 4)
    std::erase_if(entries, [](const Packed& packed) { return packed.is_settled(); });
}

}  // namespace leveret::server
