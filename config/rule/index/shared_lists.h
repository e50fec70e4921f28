#pragma once

#include <cstdint>
#include <vector>

#include "config/rule/index/paths.h"
#include "protocol/base/persistent/string_map.h"

namespace leveret::config::rule {

// Turns a list of values into one edge, which all rules with the same list share. Several lists
// then no longer multiply the paths of a rule.
//
// Each subject has a few layers, and the lists of one layer have no value in common. So a message
// follows at most one edge for each layer. Copies are free and independent.
class SharedLists {
 public:
  // Replaces the paths of a term by one. Returns false, and changes nothing, if the term is not a
  // list or fits no layer.
  bool add(std::vector<IndexPath>* term);
  // Makes the same replacement. REQUIRES: add() has returned true for this term.
  void remove(std::vector<IndexPath>* term);

 private:
  struct Use {
    char layer = 0;
    std::uint32_t terms = 0;
  };

  StringMap<Use> lists_;    // By the subject and all values.
  StringMap<bool> values_;  // By the layer, the subject and one value.
};

}  // namespace leveret::config::rule
