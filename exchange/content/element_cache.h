#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "config/rule/evaluate.h"

namespace leveret::exchange {

// Keeps the values of one message's fields with [*], so that many rules read an array only once.
// The class is not thread-safe.
class ElementCache {
 public:
  // Forgets all values.
  void clear() {
    if (used_) [[unlikely]]
      release();
  }

  // Unless the field's values are known, calls read(&values), which appends them. `field` must stay
  // valid until clear().
  template <typename Read>
  config::rule::Elements get(const config::rule::Field& field, Read&& read) {
    if (known_.empty()) known_.resize(kSlots);
    Known& known = known_[field.hash % kSlots];
    if (known.generation != generation_ || known.name != field.name) {
      used_ = true;
      const std::size_t first = values_.size();
      read(&values_);
      known = {generation_, field.name, {&values_, first, values_.size() - first}};
    }
    return known.elements;
  }

 private:
  static constexpr std::size_t kSlots = 256;
  // After a message with more values than this, the memory is given back.
  static constexpr std::size_t kKeptValuesMax = 1 << 15;

  struct Known {
    std::uint64_t generation = 0;
    std::string_view name;
    config::rule::Elements elements;
  };

  void release() {
    used_ = false;
    ++generation_;
    values_.clear();
    if (values_.capacity() > kKeptValuesMax) values_ = std::vector<config::rule::Value>();
  }

  std::vector<config::rule::Value> values_;
  std::vector<Known> known_;
  std::uint64_t generation_ = 1;
  bool used_ = false;
};

}  // namespace leveret::exchange
