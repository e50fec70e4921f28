#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string_view>
#include <unordered_map>

#include "protocol/mqtt/filter_tree.h"
#include "server/frontends/mqtt/subscription.h"

namespace leveret::server::mqtt {

// The subscriptions of one session. No operation costs more when there are many. A subscription
// keeps its address until it is erased. `separator` is that of the session's routing keys.
class SubscriptionSet {
 public:
  // Filters, levels and options may be changed only through put().
  std::list<Subscription>& all() { return all_; }
  bool has_no_local() const { return no_local_ > 0; }
  // Null: there is none.
  Subscription* find(std::string_view filter);

  // If the filter exists, its subscription is replaced, but keeps `consumer` and `first_seq`.
  Subscription& put(Subscription subscription, char separator);
  // REQUIRES: the filter exists.
  void erase(std::string_view filter);

  // Calls visit(Subscription&) once for each one that is not shared and matches. For the arguments,
  // see Subscription::matches().
  template <typename Visit>
  void match(std::string_view key, std::string_view topic, char separator, const Visit& visit) {
    if (!index_) {
      for (Subscription& one : all_) {
        if (!one.is_shared() && one.matches(key, topic, separator)) visit(one);
      }
      return;
    }
    if (topic.empty()) return index_->by_key.match(key, visit);
    index_->by_topic.match(topic, visit);
    index_->by_key.match(key, [&](Subscription& one) {
      if (!one.is_exact && !wire::levels_match(one.filter, topic)) visit(one);
    });
  }

 private:
  using Position = std::list<Subscription>::iterator;
  struct Index {
    explicit Index(char separator) : by_key(separator) {}
    void add(Position at);
    void remove(Position at);

    std::unordered_map<std::string_view, Position> by_filter;
    wire::FilterTree<Subscription> by_key;
    wire::FilterTree<Subscription> by_topic{'/'};
  };

  Position locate(std::string_view filter);
  void forget(Position at);

  std::list<Subscription> all_;
  std::unique_ptr<Index> index_;  // Most devices have too few subscriptions to need one.
  std::uint32_t no_local_ = 0;
};

}  // namespace leveret::server::mqtt
