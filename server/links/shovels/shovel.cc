#include "server/links/shovels/shovel.h"

#include <spdlog/spdlog.h>
#include <string_view>
#include <utility>

#include "protocol/base/thread.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

Shovel::Shovel(Loops& loops, const Latest<Users>& users,
               const config::ParameterDefinition& definition,
               std::shared_ptr<SavedPosition> position, std::function<void()> on_done)
    : loops_(loops),
      users_(users),
      definition_(definition),
      settings_(config::read_shovel(definition)),
      position_(std::move(position)),
      on_done_(std::move(on_done)) {
  progress_.remaining = settings_.delete_after;
  own_status_.source_uri = settings_.source.uris.front().shown();
  own_status_.destination_uri = settings_.destination.uris.front().shown();
  become({});
  thread_ = start_thread("shovel", [this] {
    run();
    ended_ = true;
  });
}

Shovel::~Shovel() {
  stop();
  thread_.join();
}

std::optional<std::int64_t> Shovel::next_offset() const {
  const StreamPosition position = position_->get();
  if (position.kind != StreamPosition::Kind::kOffset) return std::nullopt;
  return position.offset;
}

void Shovel::run() {
  while (!position_->try_acquire()) {
    if (stop_) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  try {
    transfer();
  } catch (const std::exception& error) {
    become({"terminated", error.what()});
  }
  position_->release();
  if (stop_ || progress_.remaining != 0) return;
  become({"terminated", "all messages are moved"});
  on_done_();
}

void Shovel::transfer() {
  Transfer transfer(loops_, users_, definition_, settings_, *position_, progress_);
  std::optional<std::chrono::steady_clock::time_point> drain_until;
  while (!stop_ && progress_.remaining != 0) {
    if (drain_ && !drain_until) {
      drain_until = std::chrono::steady_clock::now() + kDrainTimeMax;
      transfer.drain();
    }
    const bool busy = transfer.step(rights_changed_);
    if (drain_until && (transfer.is_drained() || std::chrono::steady_clock::now() >= *drain_until))
      break;
    const Transfer::Condition condition = transfer.condition();
    const std::string_view state = condition.state;
    if (state != own_status_.state || condition.reason != own_status_.reason) {
      own_status_.source_uri = transfer.source_uri().shown();
      own_status_.destination_uri = transfer.destination_uri().shown();
      become(condition);
    }
    if (state == "terminated" && settings_.reconnect_delay.count() == 0) break;
    if (!busy && progress_.remaining != 0) transfer.wait();
  }
  transfer.close();
}

void Shovel::become(const Transfer::Condition& condition) {
  own_status_.state = condition.state;
  own_status_.reason = condition.reason;
  own_status_.since_ms = loops_.control().wall_ms();
  status_.set(own_status_);
  log_status();
}

// A slow destination makes a shovel alternate between running and blocked. That is logged once a
// minute. A failure that lasts is logged once.
void Shovel::log_status() {
  const std::string& reason = own_status_.reason;
  const auto now = std::chrono::steady_clock::now();
  if (reason.empty()) {
    const bool runs = std::string_view(own_status_.state) == "running";
    if (runs ? std::exchange(logged_running_, true) : logged_running_ || !logged_reason_.empty())
      return;
  } else {
    if (reason == logged_reason_ && now - logged_at_ < std::chrono::minutes(1)) return;
    logged_reason_ = reason;
    logged_at_ = now;
    logged_running_ = false;
  }
  const bool failed = !reason.empty() && progress_.remaining != 0;
  log_of(LogArea::kShovel)
      .log(failed ? spdlog::level::warn : spdlog::level::info, "shovel '{}' in vhost '{}': {}",
           definition_.name, definition_.vhost, reason.empty() ? own_status_.state : reason);
}

}  // namespace leveret::server
