#include "server/ha/replication/warm_copy.h"

#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr MonotonicMs kPullAgainMs = 1000;

spdlog::logger& copy_log() {
  return server::log_of(config::LogArea::kCluster);
}

}  // namespace

WarmCopy::WarmCopy(const Surroundings& around, std::string name, std::string source, Events events)
    : around_(around),
      name_(std::move(name)),
      source_(std::move(source)),
      events_(std::move(events)),
      replica_(around, {[this] { check_when_whole(); }, nullptr}),
      audit_(around, replica_,
             [this] {
               return Audit::Witnesses{{source_}, /*needed=*/1, /*is_source=*/true};
             }),
      current_at_(around.clock.now_ms()) {
  if (!replica_.exists() && !list_replicated(around.disk).empty())
    throw ReplicaError("has a broker's own data, which a copy would overwrite; empty it first");
  replica_.apply_up_to(replica_.log().durable());
  if (!replica_.exists()) need_image();
}

bool WarmCopy::has_log() const {
  if (!needs_image_) return true;
  return fetch_ && (fetch_->stage() == ImageFetch::Stage::kFetching ||
                    fetch_->stage() == ImageFetch::Stage::kComplete);
}

void WarmCopy::tick() {
  if (stopped_) return;
  replica_.tick();
  if (!needs_image_) audit_.tick();
  if (!needs_image_ && !replica_.difference().empty()) need_image();
  if (fetch_) fetch_->tick();
  advance_fetch();
  if (around_.clock.now_ms() >= pull_at_) pull();
}

void WarmCopy::pull() {
  if (!has_log() || replica_.is_congested()) return;
  pull_at_ = around_.clock.now_ms() + kPullAgainMs;
  const Checkpoint& copied = needs_image_ ? fetch_->checkpoint() : replica_.applied();
  around_.send(source_, encode(Pull{name_, copied.origin, replica_.log().last(), needs_image_}));
}

void WarmCopy::receive(std::string_view message) {
  if (stopped_) return;
  heard_at_ = around_.clock.now_ms();
  if (const auto pulled = decode<Pulled>(message)) return take(*pulled);
  if (audit_.receive(message)) return;
  if (fetch_) fetch_->receive(message);
  advance_fetch();
}

void WarmCopy::take(const Pulled& pulled) {
  EntryLog& log = replica_.log();
  if (!has_log() || pulled.after != log.last()) return;
  if (pulled.needs_image) return need_image();
  for (const Entry& entry : pulled.entries) {
    if (entry.place.index != log.last().index + 1) return;
    log.append(entry, entry.place.index);
  }
  if (!pulled.entries.empty()) {
    log.flush([this] {
      if (!needs_image_) replica_.apply_up_to(replica_.log().durable());
    });
  }
  bytes_behind_ = pulled.bytes_left;
  if (bytes_behind_ == 0 && !needs_image_) current_at_ = around_.clock.now_ms();
  pull_at_ = 0;
  if (bytes_behind_ > 0) pull();
}

// The old files get all of their log first, since that gives way to the image's.
void WarmCopy::need_image() {
  if (waits_for_workers_) return;
  fetch_.reset();
  if (std::exchange(needs_image_, true)) return;
  waits_for_workers_ = true;
  replica_.log().flush([this] {
    replica_.apply_up_to(replica_.log().durable());
    replica_.settle([this] {
      replica_.set_paused(true);
      waits_for_workers_ = false;
    });
  });
}

void WarmCopy::advance_fetch() {
  // The source may get its damaged file from another node meanwhile.
  constexpr int kDamagedImagesMax = 10;
  if (!needs_image_ || waits_for_workers_ || around_.clock.now_ms() < fetch_at_) return;
  if (!fetch_)
    fetch_.emplace(around_, source_,
                   damaged_images_ < kDamagedImagesMax ? Tolerance::kNone : Tolerance::kDamaged);
  const Checkpoint& image = fetch_->checkpoint();
  using enum ImageFetch::Stage;
  switch (fetch_->stage()) {
    case kListed:
      if (replica_.exists() && image.origin != replica_.applied().origin) {
        stopped_ = true;
        return events_.refused("is a copy of other data than " + source_ +
                               " has now; empty it to follow that. If that broker has lost data, "
                               "stop it and take over with this copy instead");
      }
      copy_log().info("comparing files with {}, and fetching those that differ", source_);
      replica_.log().reset(image.place);
      replica_.log().forget_lost();
      pull_at_ = 0;
      return fetch_->begin();
    case kComplete:
      if (replica_.log().durable() >= image.whole_from) install();
      return;
    case kDamaged:
      ++damaged_images_;
      [[fallthrough]];
    case kTorn:
    case kLost:
      fetch_at_ = around_.clock.now_ms() + kPullAgainMs;
      return fetch_.reset();
    case kAsking:
    case kFetching:
      return;
  }
}

void WarmCopy::install() {
  waits_for_workers_ = true;
  // The log of the old files must be gone for good, even if the image's has no entry yet.
  replica_.log().flush([this] {
    replica_.install(fetch_->staging(), fetch_->listing(), [this] {
      copy_log().info("the copy is whole and follows {}; {} bytes were fetched", source_,
                      fetch_->bytes_fetched());
      fetch_.reset();
      needs_image_ = waits_for_workers_ = false;
      damaged_images_ = 0;
      unchecked_ = true;
      check_when_whole();
      replica_.set_paused(false);
      replica_.apply_up_to(replica_.log().durable());
    });
  });
}

void WarmCopy::check_when_whole() {
  if (!unchecked_ || !replica_.is_whole()) return;
  unchecked_ = false;
  around_.run(around_.apply_worker, events_.check_files, [] {});
}

void WarmCopy::stop(const std::function<void()>& then) {
  stopped_ = true;
  replica_.log().flush([this, then] { replica_.settle(then); });
}

Status WarmCopy::status() const {
  const MonotonicMs now = around_.clock.now_ms();
  Status status;
  status.node = name_;
  status.role = "copy";
  status.serving = false;
  status.commit = replica_.applied().place.index;
  status.log_bytes = replica_.log().bytes_after(0);
  const bool reachable = heard_at_ && now - *heard_at_ < 3 * kPullAgainMs;
  status.peers = {{source_, source_, "source", false, reachable},
                  {name_, "", "copy", false, true, needs_image_,
                   bytes_behind_ + replica_.log().bytes_after(status.commit), now - current_at_}};
  status.peers.back().damage = replica_.difference();
  return status;
}

}  // namespace leveret::replication
