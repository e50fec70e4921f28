#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "exchange/binding_index.h"

namespace leveret::exchange {

// Indexes the bindings of a vhost's x-router exchanges by rule and by expiry time. Only its owner's
// thread may use it. A record must be removed from here before it is destroyed.
class RuleRegister {
 public:
  void add(const BindingRecord& record);
  void remove(const BindingRecord& record);

  // Finds bindings of `router` that have the same rule as `like`, apart from its spelling. If
  // `like` has no rule, it finds bindings with the same key and no rule. Returns all such bindings
  // to `destination`. If `destination` is null, returns at most one binding, to any destination.
  std::vector<Binding> find(const ExchangeRecord* router, const Binding& like,
                            const Endpoint* destination) const;
  std::vector<Binding> expired(std::int64_t wall_ms) const;
  // Returns INT64_MAX if no binding expires.
  std::int64_t next_expiry_ms() const {
    return by_expiry_.empty() ? INT64_MAX : by_expiry_.begin()->first;
  }

 private:
  using Entry =
      std::tuple<const ExchangeRecord*, std::string, const Endpoint*, const BindingRecord*>;
  static Entry entry_of(const BindingRecord& record);

  std::set<Entry> by_rule_;
  std::set<std::pair<std::int64_t, const BindingRecord*>> by_expiry_;
};

}  // namespace leveret::exchange
