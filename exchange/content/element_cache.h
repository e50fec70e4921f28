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

  // Unless the field's values are known, calls read(&storage), which appends them. `field` must
  // stay valid until clear().
  template <typename Read>
  config::rule::Elements get(const config::rule::Field& field, Read&& read) {
    if (known_.empty()) known_.resize(kSlots);
    // ANY(...) reads its fields in turn, so two of them must not push each other out.
    std::size_t slot = field.hash % kSlots;
    for (int i = 0; i < kProbesMax && known_[slot].generation == generation_ &&
                    known_[slot].name != field.name;
         ++i)
      slot = (slot + 1) % kSlots;
    Known& known = known_[slot];
    if (known.generation != generation_ || known.name != field.name) {
      used_ = true;
      const std::size_t first = storage_.values.size();
      const std::size_t first_start = storage_.starts.size();
      read(&storage_);
      known = {generation_,
               field.name,
               {&storage_, first, storage_.values.size() - first, first_start,
                storage_.starts.size() - first_start}};
    }
    return known.elements;
  }

 private:
  static constexpr std::size_t kSlots = 256;
  static constexpr int kProbesMax = 8;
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
    storage_.values.clear();
    storage_.starts.clear();
    if (storage_.values.capacity() + storage_.starts.capacity() > kKeptValuesMax) storage_ = {};
  }

  config::rule::ElementStorage storage_;
  std::vector<Known> known_;
  std::uint64_t generation_ = 1;
  bool used_ = false;
};

}  // namespace leveret::exchange
