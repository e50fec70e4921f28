#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "exchange/binding_index.h"

namespace leveret::exchange {

// The bindings of a vhost's routers by their rules, and by the time at which they end.
//
// Used by its owner's thread alone. Lifetime: a record is removed here before it goes.
class RuleRegister {
 public:
  void add(const BindingRecord& record);
  void remove(const BindingRecord& record);

  // Those of the router whose rule is that of `like` but for its spelling, or that have no rule and
  // the same key: all to `destination`, or if that is null, one to anywhere.
  std::vector<Binding> find(const ExchangeRecord* router, const Binding& like,
                            const Endpoint* destination) const;
  std::vector<Binding> expired(std::int64_t wall_ms) const;
  // INT64_MAX: never.
  std::int64_t next_expiry_ms() const {
    return by_end_.empty() ? INT64_MAX : by_end_.begin()->first;
  }

 private:
  using Entry =
      std::tuple<const ExchangeRecord*, std::string, const Endpoint*, const BindingRecord*>;
  static Entry entry_of(const BindingRecord& record);

  std::set<Entry> by_rule_;
  std::set<std::pair<std::int64_t, const BindingRecord*>> by_end_;
};

}  // namespace leveret::exchange
