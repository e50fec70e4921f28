#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>

#include "protocol/base/mutex.h"
#include "server/ha/network/tunnel.h"

namespace leveret::server {

// The leader's ends of all open tunnels, so that it can disconnect the clients of a lost follower.
// The lock is taken when a tunnel opens or closes, never for its data. Any thread.
class TunnelEnds : public std::enable_shared_from_this<TunnelEnds> {
 public:
  // Returns a transport whose peer is the client. REQUIRES: a shared_ptr owns this object.
  std::unique_ptr<Transport> open(std::unique_ptr<Transport> link, const TunnelRequest& request);
  // Shuts down the tunnels of that follower, which their owners see as the end of the stream.
  // Followers of version 0.1.0 do not name themselves, so their tunnels are recognized by coming
  // from `source_host`, unless that is empty. Returns how many tunnels were shut down.
  std::size_t drop(const std::string& node, const std::string& source_host);

 private:
  class End;

  Mutex mutex_;
  std::set<End*> open_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
