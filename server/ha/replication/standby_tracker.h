#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "server/ha/replication/messages.h"
#include "server/ha/replication/remote_clock.h"
#include "server/ha/replication/status.h"

namespace leveret::replication {

inline constexpr MonotonicMs kStandbyForgottenMs = 3'600'000;

// Tracks the warm standbys that follow this process, by their Pull requests. Used by one thread.
class StandbyTracker {
 public:
  explicit StandbyTracker(const Clock& clock) : clock_(clock), last_arrival_(clock.now_ms()) {}

  void note(const std::string& route, const Pull& pull, const Pulled& answer);
  // The lowest index after which a reachable standby needs the log. UINT64_MAX if there is none.
  std::uint64_t retain_after() const;
  // The highest Pull::consistent_from of the reachable standbys.
  std::uint64_t consistent_from() const;
  // The newest format of the store that this process and all listed standbys read.
  std::uint32_t known_format() const;
  // The same, but it is the first format while more standbys may be about to connect.
  std::uint32_t store_format() const;
  // Appends a row for each standby. A silent one is listed for an hour, so that an operator notices
  // it. `needed_format`: see Disk::note_format(). `wall_ms`: see Pulled.
  void add_status(std::uint32_t needed_format, std::optional<std::int64_t> wall_ms,
                  std::vector<PeerStatus>* peers) const;

 private:
  struct Standby {
    std::string route;
    std::uint64_t last_index = 0;
    std::uint64_t consistent_from = 0;
    std::uint64_t bytes_behind = 0;
    bool fetches_files = false;
    std::uint32_t store_format = 1;
    RemoteClock clock;
    MonotonicMs heard_at = 0;
    MonotonicMs current_at = 0;  // when it was last sent every available entry
  };

  const Clock& clock_;
  MonotonicMs last_arrival_;  // of a new standby, or the start of this process
  std::map<std::string, Standby> standbys_;
};

}  // namespace leveret::replication
