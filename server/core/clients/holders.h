#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "server/core/counters/object_account.h"

// Finds out who holds the memory or the disk space, for alarms and findings.
namespace leveret::server {

class Loop;

enum class Resource : std::uint8_t { kMemory, kDisk };

// What one vhost holds of one kind.
struct Holder {
  enum class Kind : std::uint8_t { kObjects, kTransactions, kOutput, kUnacked, kMessages };
  // A queue, a connection, or the objects of one kind.
  struct Part {
    std::string name;
    std::uint64_t bytes = 0;
    std::string user = {};  // of a connection
  };

  std::string vhost;
  Kind kind = Kind::kMessages;
  std::uint64_t bytes = 0;
  std::vector<Part> parts = {};  // the largest few, largest first
};

// The holders of each loop, in no order. Call it on that loop.
std::vector<Holder> holders_on(Loop& loop, Resource resource);
// Sums the holders of all loops, adds the objects, and returns the largest few, largest first.
std::vector<Holder> largest_holders(const std::vector<Holder>& of_loops, Resource resource,
                                    ObjectAccounts& accounts);

// What a reader may learn of a holder. By default, that is everything.
struct Viewer {
  using Sees = std::function<bool(const std::string&)>;
  static bool sees_all(const std::string& /*name*/) { return true; }

  Sees vhost = sees_all;
  Sees queues_of_vhost = sees_all;
  Sees clients_of_user = sees_all;
};

// Such as "vhost 'a' holds 9 MB in open transactions (connection 'c': 8 MB); vhost 'b' holds ...".
std::string describe_holders(const std::vector<Holder>& holders, const Viewer& viewer,
                             std::string (*size_text)(std::uint64_t));

// Logs the largest holders when an alarm begins. The search visits every queue, so an alarm that
// comes and goes gets one line in ten seconds.
class HolderLog {
 public:
  // Call it on the control loop, whenever the alarms change.
  void note_alarm(Loop& control, bool memory_low, bool disk_low);

 private:
  std::array<MonotonicMs, 2> quiet_until_{};  // by Resource
};

}  // namespace leveret::server
