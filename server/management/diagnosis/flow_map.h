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

// The ways that messages can take through a vhost. Rates are messages a second.
struct FlowMap {
  enum class Kind : std::uint8_t { kPublisher, kExchange, kQueue, kConsumer };
  static constexpr std::array kKinds{"publisher", "exchange", "queue", "consumer"};
  enum class Way : std::uint8_t { kPublishes, kBinding, kAlternate, kDeadLetter, kConsumes };
  static constexpr std::array kWays{"publishes", "binding", "alternate", "dead_letter", "consumes"};

  using Key = std::pair<Kind, std::string>;
  // An object, or a group of those whose names reach from the key's to `last`.
  struct Box {
    std::string last;
    std::uint64_t members = 1;
    std::string detail;  // the type; the connection of a client
    std::uint64_t waiting = 0;
    Severity severity = Severity::kNone;
    double in = 0;  // of an exchange: from clients
  };
  struct Line {
    std::uint64_t count = 0;
    std::string key;  // of the first binding
    double rate = 0;
    bool exact = true;  // else the rate is an upper bound

    void operator+=(const Line& other) {
      *this = {count + other.count, count == 0 ? other.key : key, rate + other.rate,
               exact && other.exact};
    }
  };

  // Nothing counts messages by binding, which would cost every publish. So those rates are derived
  // from what goes into exchanges and queues.
  void derive_rates();
  // Keeps the chosen boxes, and all that lie on ways to them or from them.
  void focus(const std::function<bool(const Key&)>& chosen);
  // Of each kind it leaves at most so many boxes for the chosen, and as many for the others.
  void group(std::size_t most, const std::function<bool(const Key&)>& chosen);

  std::map<Key, Box> boxes;
  std::map<std::tuple<Key, Key, Way>, Line> lines;  // from, to
};

// The places, 0 among them, at which sorted names are cut into at most `most` groups: where
// neighbours have least in common. REQUIRES: most >= 2.
std::vector<std::size_t> group_starts(const std::vector<std::string_view>& names, std::size_t most);

}  // namespace leveret::server
