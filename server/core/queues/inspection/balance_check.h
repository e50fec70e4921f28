#pragma once

#include <functional>
#include <string>
#include <vector>

#include "protocol/base/ids.h"

namespace leveret::server {

class Loop;

// A queue whose counters differ from what it holds.
struct Imbalance {
  std::string vhost;
  std::string queue;
  std::string problem;
  bool is_corruption = false;  // a page could not be read, so the counters are not to blame
  bool is_read_error = false;  // and its file may be intact

  std::string text() const;
};

using OnBalanceChecked = std::function<void(std::vector<Imbalance>)>;

// Recounts queues of this loop while they keep working, and reads their pages from the disk for
// that. Call it on the loop. then() runs there, unless the loop ends first.
void check_balance(Loop& home, std::vector<QueueId> queues, OnBalanceChecked then);
// The same for all queues of the loop.
void check_balance(Loop& home, OnBalanceChecked then);

}  // namespace leveret::server
