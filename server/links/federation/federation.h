#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace leveret::server {

// One federation link as operators see it. No field holds a password.
struct FederationLinkStatus {
  std::string id;  // the same after a restart of the link or the broker
  std::string vhost;
  bool is_queue = false;
  std::string name;           // of the local exchange or queue
  std::string upstream;       // the name of the parameter
  std::string upstream_name;  // of the exchange or queue on the upstream
  std::string policy;
  std::string consumer_tag;
  std::string uri;                  // in use, or the next one to try
  std::string status = "starting";  // or "running", "error", "stopped"
  std::string error;                // of "error"
  std::string blocked;              // of "running": why this broker takes no messages, or empty
  std::string local_connection;     // its name; empty while there is none
  std::int64_t since_ms = 0;        // wall clock: the last change of `status`
  std::uint64_t forwarded = 0;      // messages that this broker has confirmed
  std::uint64_t pending = 0;        // received, and not yet confirmed
  double rate = 0;                  // forwarded per second, over the last few seconds
  std::string maker = {};           // of the upstream; empty: it has none
  std::string maker_backend = {};
};

// What management needs from the federation links. Any thread; nothing here blocks.
class Federation {
 public:
  virtual ~Federation() = default;

  // No link runs while this is false, which it is at first.
  virtual void set_running(bool running) = 0;
  // Ordered by vhost, kind, name and upstream.
  virtual std::vector<FederationLinkStatus> list() = 0;
  // Connects the link again. Its backlog on the upstream stays. False: there is no such link.
  virtual bool restart(const std::string& vhost, const std::string& id) = 0;
};

}  // namespace leveret::server
