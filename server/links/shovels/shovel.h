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

#include "server/links/shovels/source.h"
#include "server/links/transfer/condition_log.h"
#include "server/links/transfer/transfer.h"
#include "server/runtime/loop/latest.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// One shovel, which connects again after each failure. Any thread.
class Shovel final : public LinkTask {
 public:
  struct Status {
    const char* state = "starting";                     // see Transfer::Condition
    std::string reason = {};                            // why it is blocked or terminated
    std::int64_t since_ms = 0;                          // wall clock
    std::string source_uri = {}, destination_uri = {};  // without credentials
  };

  // on_done() runs on a worker when src-delete-after or its duration is reached. Throws
  // std::invalid_argument or std::system_error.
  Shovel(const LinkServices& services, const config::ParameterDefinition& definition,
         std::shared_ptr<SavedPosition> position, std::function<void()> on_done);

  void stop();
  // Stops when the messages that the source has sent are forwarded, or after kDrainTimeMax.
  void drain();
  // Why the messages of its remote src-exchange cannot be forwarded. Empty if they can.
  std::string stuck_backlog() const;
  // With a stuck_backlog(), only connects to the destination again. False: it has done nothing.
  bool restart_if_stuck();
  const std::string& own_queue() const { return context_.own_queue; }
  // No URI of that end has a host.
  bool has_local_source() const;
  bool has_local_destination() const;
  bool is_stopped() const { return drain_ && has_ended(); }
  // The first offset of a source stream that the destination has not confirmed. It is up to a
  // second old, and final once the shovel is_stopped(). Empty: unknown, or not a stream.
  std::optional<std::int64_t> next_offset() const;
  // Has the shovel check its permissions before it publishes again.
  void note_rights_changed() { rights_.note_change(); }
  const config::ParameterDefinition& definition() const { return context_.parameter; }
  const config::ShovelSettings& settings() const { return context_.settings; }
  const ShovelProgress& progress() const { return progress_; }
  std::shared_ptr<const Status> status() const { return status_.get(); }

 private:
  static constexpr std::chrono::seconds kDrainTimeMax{10};

  LinkTime step() override;
  bool has_expired() const { return LinkClock::now() >= expires_at_; }
  void finish();
  void become(const Transfer::Condition& condition);

  const LinkContext context_;
  const std::shared_ptr<SavedPosition> position_;
  const std::function<void()> on_done_;
  ShovelProgress progress_;
  LinkTime expires_at_ = LinkTime::max();
  Status own_status_;  // of the link's loop
  Latest<Status> status_;
  ConditionLog log_{LogArea::kShovel};
  RightsWatch rights_{context_};
  std::atomic<bool> stop_{false};
  std::atomic<bool> drain_{false};
  std::atomic<bool> reconnect_{false};
  // Null while the shovel does not own the position.
  std::unique_ptr<LinkSource> source_;
  std::unique_ptr<Transfer> transfer_;
};

}  // namespace leveret::server
