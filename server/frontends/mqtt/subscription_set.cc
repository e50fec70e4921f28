#include "server/frontends/mqtt/subscription_set.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace leveret::server::mqtt {

void SubscriptionSet::Index::add(Position at) {
  by_filter.emplace(at->filter, at);
  if (at->is_shared()) return;
  by_key.add(at->levels, &*at);
  by_topic.add(at->filter, &*at);
}

void SubscriptionSet::Index::remove(Position at) {
  by_filter.erase(at->filter);
  if (at->is_shared()) return;
  by_key.remove(at->levels, &*at);
  by_topic.remove(at->filter, &*at);
}

SubscriptionSet::Position SubscriptionSet::locate(std::string_view filter) {
  if (!index_) return std::ranges::find(all_, filter, &Subscription::filter);
  const auto found = index_->by_filter.find(filter);
  return found == index_->by_filter.end() ? all_.end() : found->second;
}

Subscription* SubscriptionSet::find(std::string_view filter) {
  const auto at = locate(filter);
  return at == all_.end() ? nullptr : &*at;
}

Subscription& SubscriptionSet::put(Subscription subscription, char separator) {
  constexpr std::size_t kUnindexedMax = 8;
  auto at = locate(subscription.filter);
  if (at == all_.end()) {
    at = all_.insert(at, std::move(subscription));
  } else {
    forget(at);
    subscription.consumer = at->consumer;
    subscription.first_seq = at->first_seq;
    *at = std::move(subscription);
  }
  if (at->options.no_local) ++no_local_;
  if (index_) {
    index_->add(at);
  } else if (all_.size() > kUnindexedMax) {
    index_ = std::make_unique<Index>(separator);
    for (auto each = all_.begin(); each != all_.end(); ++each) index_->add(each);
  }
  return *at;
}

void SubscriptionSet::erase(std::string_view filter) {
  const auto at = locate(filter);
  forget(at);
  all_.erase(at);
  if (all_.empty()) index_.reset();
}

void SubscriptionSet::forget(Position at) {
  if (at->options.no_local) --no_local_;
  if (index_) index_->remove(at);
}

}  // namespace leveret::server::mqtt
