#include "server/core/counters/flow_counts.h"

#include <algorithm>
#include <utility>

namespace leveret::server {
namespace {

// The connection does not matter, so that a client which connects for each message has one entry.
bool is_same_unroutable(const UnroutableKey& a, const UnroutableKey& b) {
  if (a.routing_key != b.routing_key) return false;
  if (!a.publisher || !b.publisher) return a.publisher == b.publisher;
  return a.publisher->user == b.publisher->user && a.publisher->label == b.publisher->label;
}

}  // namespace

void ExchangeFlow::operator+=(const ExchangeFlow& later) {
  counts += later.counts;
  for (std::size_t i = 0; i < discards.totals.size(); ++i)
    discards.totals[i] += later.discards.totals[i];
  std::vector<UnroutableKey> merged;
  const auto add = [&merged](const UnroutableKey& key) {
    const auto same = std::find_if(merged.begin(), merged.end(), [&key](const UnroutableKey& it) {
      return is_same_unroutable(it, key);
    });
    if (same != merged.end()) {
      same->count += key.count;
    } else if (merged.size() < kKeysKept) {
      merged.push_back(key);
    }
  };
  for (const UnroutableKey& key : later.unroutable) add(key);
  for (const UnroutableKey& key : unroutable) add(key);
  unroutable = std::move(merged);
}

}  // namespace leveret::server
