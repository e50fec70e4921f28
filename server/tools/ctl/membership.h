#pragma once

#include <cstddef>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {

// The place of a node in its cluster. On the local socket, the node answers by itself, also without
// a leader. With --url, the leader answers.
struct Membership {
  // Asks the node. Throws Failure.
  explicit Membership(const Invocation& call);

  std::size_t majority() const { return voters / 2 + 1; }
  // The cluster keeps a majority of current voters if this node stops.
  bool is_spare() const { return !votes || voters == 1 || current_others >= majority(); }
  // Stopping this node would cost the majority. A node that lags, or knows of no leader, is needed
  // only if just enough voters run. So a node can be neither spare nor needed.
  bool is_needed() const {
    return !is_spare() && (is_current || reachable_others + 1 == majority());
  }

  bool has_cluster = false;  // false for a single broker and a warm standby
  bool serves = false;       // as a single broker, or as a member
  bool leads = false;
  bool votes = false;
  bool is_current = false;
  std::size_t online_nodes = 1;  // this one, and the other members that it hears
  std::size_t voters = 0;
  // Of the voters.
  std::size_t current_others = 0;
  std::size_t reachable_others = 0;
};

}  // namespace leveret::ctl
