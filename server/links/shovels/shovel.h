#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>

#include "server/links/shovels/transfer.h"
#include "server/runtime/loop/latest.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// One shovel on a thread of its own, which connects again after each failure. Any thread.
class Shovel {
 public:
  struct Status {
    const char* state = "starting";                     // see Transfer::Condition
    std::string reason = {};                            // why it is blocked or terminated
    std::int64_t since_ms = 0;                          // wall clock
    std::string source_uri = {}, destination_uri = {};  // without credentials
  };

  // on_done() runs on the shovel's thread when src-delete-after is reached. Throws
  // std::invalid_argument or std::system_error.
  Shovel(Loops& loops, const Latest<Users>& users, const config::ParameterDefinition& definition,
         std::shared_ptr<SavedPosition> position, std::function<void()> on_done);
  // Waits for the thread, which may wait for a loop: a loop destroys it only once it has_ended().
  ~Shovel();

  void stop() { stop_ = true; }
  // Stops when the messages that the source has sent are forwarded, or after kDrainTimeMax.
  void drain() { drain_ = true; }
  bool is_stopped() const { return drain_ && ended_; }
  // The first offset of a source stream that the destination has not confirmed. It is up to a
  // second old, and final once the shovel is_stopped(). Empty: unknown, or not a stream.
  std::optional<std::int64_t> next_offset() const;
  // Has the shovel check its permissions before it publishes again.
  void note_rights_changed() { rights_changed_ = true; }
  bool has_ended() const { return ended_; }
  const config::ParameterDefinition& definition() const { return definition_; }
  const config::ShovelSettings& settings() const { return settings_; }
  const ShovelProgress& progress() const { return progress_; }
  std::shared_ptr<const Status> status() const { return status_.get(); }

 private:
  static constexpr std::chrono::seconds kDrainTimeMax{10};

  void run();
  void transfer();
  void become(const Transfer::Condition& condition);
  void log_status();

  Loops& loops_;
  const Latest<Users>& users_;
  const config::ParameterDefinition definition_;
  const config::ShovelSettings settings_;
  const std::shared_ptr<SavedPosition> position_;
  const std::function<void()> on_done_;
  ShovelProgress progress_;
  Status own_status_;  // of the thread
  Latest<Status> status_;
  std::string logged_reason_;
  std::chrono::steady_clock::time_point logged_at_;
  bool logged_running_ = false;
  std::atomic<bool> rights_changed_{false};
  std::atomic<bool> stop_{false};
  std::atomic<bool> drain_{false};
  std::atomic<bool> ended_{false};
  std::thread thread_;
};

}  // namespace leveret::server
