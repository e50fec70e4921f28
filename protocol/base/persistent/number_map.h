#pragma once

#include <cstdint>

#include "protocol/base/persistent/hash.h"
#include "protocol/base/persistent/map.h"

namespace leveret {

template <typename Item>
struct NumberMapTraits {
  using Key = std::uint64_t;
  using Lookup = std::uint64_t;
  using Value = Item;
  static Lookup lookup(Key key) { return key; }
  static bool equal(Key key, Lookup other) { return key == other; }
  static std::uint64_t hash(Lookup key, unsigned round) {
    return hash_bytes({reinterpret_cast<const char*>(&key), sizeof key}, round);
  }
};

template <typename Item>
using NumberMap = PersistentMap<NumberMapTraits<Item>>;

}  // namespace leveret
