#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/rule/value.h"
#include "exchange/binding.h"
#include "exchange/router.h"

namespace leveret::exchange {

// What a router would do with one message, if it also had a draft of a binding.
struct RuleTrial {
  struct Match {
    Binding binding;  // It has no routing key.
    bool is_draft = false;
    bool is_outranked = false;  // x-conflict gives the message to another binding.
  };
  // A field that the draft's rule names, with its value in the message.
  struct FieldValue {
    std::string name;
    config::rule::Value value;  // Its text is in `text`.
    std::string text;           // The first 100 bytes.
  };

  // The bindings that get the message come first. The draft leads its group.
  std::vector<Match> matches;
  std::vector<FieldValue> fields;  // At most 20, and none that has [*].
  bool is_too_costly = false;      // The rules exceed the work limit, and `matches` is empty.
};

// Applies the router's own index to the message, so the time does not grow with the number of rules
// that the index excludes. Nothing is counted. Returns nothing if `routes` has no such router.
// Any thread.
//
// `draft` may be null, and must be valid otherwise. It takes the place and the age of the binding
// that has its ordinal. With an ordinal of 0, it is the newest binding.
std::optional<RuleTrial> try_rules(const RouteSnapshot& routes, std::string_view router_name,
                                   const RouteRequest& request, const Binding* draft);

}  // namespace leveret::exchange
