#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>

#include "server/loop/latest.h"
#include "server/loop/loop.h"
#include "server/shovels/transfer.h"

namespace leveret::server {

// One shovel on a thread of its own, which connects again after each failure. Any thread.
class Shovel {
 public:
  struct Status {
    const char* state = "starting";                     // or "running", "terminated"
    std::string reason = {};                            // of the last failure, unless it runs
    std::int64_t since_ms = 0;                          // wall clock
    std::string source_uri = {}, destination_uri = {};  // without credentials
  };

  // on_done() runs on the shovel's thread when src-delete-after is reached. Throws
  // std::invalid_argument or std::system_error.
  Shovel(Loops& loops, const config::ParameterDefinition& definition,
         std::function<void()> on_done);
  // Waits for the thread, which may wait for a loop: a loop destroys it only once it has_ended().
  ~Shovel();

  void stop() { stop_ = true; }
  bool has_ended() const { return ended_; }
  const config::ParameterDefinition& definition() const { return definition_; }
  const config::ShovelSettings& settings() const { return settings_; }
  const ShovelProgress& progress() const { return progress_; }
  std::shared_ptr<const Status> status() const { return status_.get(); }

 private:
  void run();
  void transfer();
  // Tries the URIs in turn, and notes the one in use.
  AmqpClient connect(const config::ShovelSettings::End& end, std::string* shown);
  AmqpClient connect(const config::Url& uri);
  void become(const char* state, const std::string& reason);

  Loops& loops_;
  const config::ParameterDefinition definition_;
  const config::ShovelSettings settings_;
  const std::function<void()> on_done_;
  ShovelProgress progress_;
  Status own_status_;  // of the thread
  Latest<Status> status_;
  std::atomic<bool> stop_{false};
  std::atomic<bool> ended_{false};
  std::thread thread_;
};

}  // namespace leveret::server
