#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "server/management/diagnosis/finding.h"

namespace leveret::server {

// A graph of the paths that messages can take through a vhost. Rates are in messages per second.
struct FlowMap {
  enum class Kind : std::uint8_t { kPublisher, kExchange, kQueue, kConsumer, kUpstream };
  static constexpr std::array kKinds{"publisher", "exchange", "queue", "consumer", "upstream"};
  enum class Way : std::uint8_t {
    kPublishes,
    kBinding,
    kAlternate,
    kDeadLetter,
    kConsumes,
    kControl,
    kFederation
  };
  static constexpr std::array kWays{"publishes", "binding", "alternate", "dead_letter",
                                    "consumes",  "control", "federation"};

  using Key = std::pair<Kind, std::string>;
  // One object, or a group of objects with names from the name in its key up to `last`.
  struct Box {
    std::string last;
    std::uint64_t members = 1;
    std::string detail;  // an object's type, a client's connection name, or an upstream's URI
    std::uint64_t waiting = 0;
    Severity severity = Severity::kNone;
    double in = 0;  // the incoming rate; for an exchange, only from clients
  };
  struct Line {
    std::uint64_t count = 0;
    std::string key;  // of the first binding
    double rate = 0;
    bool exact = true;      // else the rate is an upper bound
    std::string rule = {};  // of the first binding or consumer
    // The rule, or else the key, of some further bindings or consumers.
    std::vector<std::string> others = {};

    void operator+=(const Line& other);
  };

  // Estimates the rates of bindings from the rates into exchanges and queues. Messages are not
  // counted per binding, because that would slow down every publish.
  void derive_rates();
  // Keeps only the chosen boxes and the boxes on paths to or from them.
  void focus(const std::function<bool(const Key&)>& chosen);
  // Merges boxes into groups. Each kind keeps at most `most` chosen boxes and `most` other boxes.
  void group(std::size_t most, const std::function<bool(const Key&)>& chosen);

  std::map<Key, Box> boxes;
  std::map<std::tuple<Key, Key, Way>, Line> lines;  // from, to
};

// Splits sorted names into at most `most` groups, between the neighbours with the shortest common
// prefix. Returns the first index of each group.
// REQUIRES: most >= 2.
std::vector<std::size_t> group_starts(const std::vector<std::string_view>& names, std::size_t most);

}  // namespace leveret::server
