#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "config/model/router_settings.h"
#include "exchange/binding.h"
#include "exchange/content/rule_cost.h"
#include "exchange/content/rule_statistics.h"

// What the management API shows of a router. These are copies that any thread may keep.
namespace leveret::server {

enum class RuleOrigin : std::uint8_t { kClient, kControlMessage, kConfiguration };

struct ListedRule {
  exchange::Binding binding;
  exchange::RuleStatistics::Reading matches = {};
  RuleOrigin origin = RuleOrigin::kClient;
  std::string subscriber = {};  // The sender of the control message. Empty if that is not known.
  bool to_exclusive_queue = false;
};

struct RefusedControlMessage {
  static constexpr std::size_t kKept = 20;  // for each router
  static constexpr std::size_t kTextBytesMax = 500;

  std::int64_t wall_ms = 0;
  std::string user;  // Empty if the sender was not verified.
  std::string reason;
  std::string error;  // This field and the next are cut to kTextBytesMax.
  std::string body;
};

struct RouterReport {
  config::RouterSettings settings;
  std::size_t rule_count = 0;
  exchange::RuleStatistics::Reading unmatched = {};
  exchange::RuleCost cost = {};
  std::uint64_t refused_count = 0;
  std::vector<RefusedControlMessage> refused = {};  // the newest first
};

}  // namespace leveret::server
