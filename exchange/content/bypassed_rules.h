#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>

#include "exchange/binding_index.h"

namespace leveret::exchange {

// Finds the destinations that have the same binding with and without a rule. It keeps nothing for a
// destination that has never had a rule. Only its owner's thread may use it.
class BypassedRules {
 public:
  // `change` is 1 for a new binding, and -1 for one that is about to be removed.
  // REQUIRES: the record is among the bindings of its destination.
  void count(const BindingRecord& record, int change);
  // Whether the binding is one of such a pair.
  bool involves(const BindingRecord& record) const;
  // Returns one such binding of the exchange, without its arguments.
  std::optional<Binding> any_of(const ExchangeRecord* source) const;

 private:
  // The number is the hash of config::binding_without_rule().
  using Key = std::tuple<const Endpoint*, const ExchangeRecord*, std::uint64_t>;
  struct Bindings {
    int with_rule = 0;
    int without_rule = 0;
  };

  static std::optional<Key> key_of(const BindingRecord& record);
  void count_one(const BindingRecord& record, int change);

  std::map<Key, Bindings> counts_;
  std::map<const ExchangeRecord*, std::map<Key, SharedString>> pairs_;  // with their routing keys
};

}  // namespace leveret::exchange
