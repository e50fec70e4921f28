#include "server/ha/replication/audit.h"

#include <algorithm>
#include <cerrno>
#include <fmt/format.h>
#include <utility>

#include "protocol/base/crypto.h"
#include "queue/store/records/record.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr MonotonicMs kFirstPassMs = 2000;
constexpr MonotonicMs kShortestRestMs = 15'000;
constexpr MonotonicMs kLongestRestMs = 3'600'000;
constexpr MonotonicMs kBetweenBlocksMs = 50;
constexpr MonotonicMs kWitnessTimeoutMs = 3000;
constexpr MonotonicMs kUnlimitedMs = INT64_MAX / 2;
// A read error may pass. A broker that needs the file acts sooner, with a planned handover.
constexpr int kAuditReadsMax = 30;
constexpr MonotonicMs kAuditRereadMs = 1000;
constexpr std::string_view kNoSuchFile = "none";

}  // namespace

Audit::Audit(const Environment& env, Replica& replica, std::function<Witnesses()> witnesses)
    : env_(env),
      replica_(replica),
      find_witnesses_(std::move(witnesses)),
      deadline_(env.clock.now_ms() + kFirstPassMs),
      rest_ms_(kShortestRestMs),
      serial_(env.random() / 2 + 1) {}

void Audit::enter(Stage stage, MonotonicMs limit_ms) {
  stage_ = stage;
  deadline_ = env_.clock.now_ms() + limit_ms;
}

void Audit::tick() {
  if (stage_ != Stage::kResting &&
      (replica_.incarnation() != incarnation_ || !replica_.difference().empty()))
    return end_pass(/*is_complete=*/false);
  if (stage_ == Stage::kConfirming && replica_.applied().log_id.index >= accuser_.position &&
      env_.clock.now_ms() >= confirm_at_)
    return confirm();
  if (env_.clock.now_ms() < deadline_) return;
  switch (stage_) {
    case Stage::kResting:
      return begin_pass();
    case Stage::kListing:
      return end_listing();
    case Stage::kPacing:
      return read_block();
    case Stage::kReading:
      return;
    case Stage::kAsking:
      std::erase_if(witnesses_, [](const Witness& it) { return it.awaited != 0; });
      return count_votes();
    case Stage::kConfirming:
      return advance(/*skips_file=*/true);
  }
}

void Audit::begin_pass() {
  if (!replica_.exists() || !replica_.is_consistent() || !replica_.difference().empty())
    return enter(Stage::kResting, kFirstPassMs);
  began_at_ = env_.clock.now_ms();
  incarnation_ = replica_.incarnation();
  replica_.check_files([] {});
  rules_ = find_witnesses_();
  enter(Stage::kListing, rules_.addresses.empty() ? 0 : kWitnessTimeoutMs);
  for (const std::string& address : rules_.addresses) {
    witnesses_.push_back({.address = address, .awaited = ++serial_});
    env_.send(address, encode(ListRequest{serial_, /*names_only=*/true}));
  }
}

void Audit::end_listing() {
  std::erase_if(witnesses_, [](const Witness& it) { return !it.incarnation; });
  if (witnesses_.size() < rules_.needed) return end_pass(/*is_complete=*/false);
  // Only the first witness is asked about every block, so the witnesses take turns at being first.
  std::swap(witnesses_.front(), witnesses_[passes_ % witnesses_.size()]);
  const auto own = std::make_shared<std::vector<std::string>>();
  inspect(
      [own](const Applier& applier) {
        if (applier.manifest()) *own = applier.manifest()->names();
      },
      [this, own] {
        names_.insert(own->begin(), own->end());
        enter(Stage::kPacing, 0);
      });
}

// Files that have matched several times are compared less often. The pause is at least nine times
// as long as the pass, so the audit uses at most a tenth of the disk's time.
void Audit::end_pass(bool is_complete) {
  ++attempts_;
  witnesses_.clear();
  names_.clear();
  offset_ = 0;
  const MonotonicMs took = env_.clock.now_ms() - began_at_;
  if (!is_complete) return enter(Stage::kResting, kShortestRestMs);
  ++passes_;
  enter(Stage::kResting, std::max(9 * took, rest_ms_));
  rest_ms_ = std::min(2 * rest_ms_, kLongestRestMs);
}

void Audit::inspect(std::function<void(const Applier&)> job, std::function<void()> done) {
  enter(Stage::kReading, kUnlimitedMs);
  replica_.inspect(std::move(job), [this, attempt = attempts_, done = std::move(done)] {
    if (attempt == attempts_ && replica_.incarnation() == incarnation_) done();
  });
}

Audit::OwnBlock Audit::read_own(const Applier& applier, const std::string& name,
                                std::uint64_t offset) const {
  OwnBlock own;
  if (applier.manifest()) own.changed_at = applier.manifest()->changed_at(name);
  const auto file = env_.disk.open(name, Disk::OpenMode::kRead);
  const auto bytes = file ? read_bytes(**file, offset, env_.sizes.block) : file.error();
  own.exists = bytes || bytes.error().code != ENOENT;
  if (bytes) {
    own.size = bytes->size();
    own.digest = sha256(*bytes);
  } else if (bytes.error().used_up()) {
    // That says nothing about the file. The largest index makes every witness abstain.
    own.changed_at = UINT64_MAX;
  } else if (own.exists) {
    own.read_error = bytes.error().what;
  }
  return own;
}

void Audit::read_block() {
  if (names_.empty()) return end_pass(/*is_complete=*/true);
  const auto own = std::make_shared<OwnBlock>();
  inspect([this, own, name = *names_.begin(),
           offset = offset_](const Applier& applier) { *own = read_own(applier, name, offset); },
          [this, own] {
            own_ = *own;
            if (!own_.read_error.empty() && ++failed_reads_ < kAuditReadsMax)
              return enter(Stage::kPacing, kAuditRereadMs);
            failed_reads_ = 0;
            begin_vote(/*is_strict=*/false);
          });
}

void Audit::begin_vote(bool is_strict) {
  is_strict_ = is_strict;
  for (Witness& witness : witnesses_) witness = {witness.address, witness.incarnation};
  ask(witnesses_.front());
}

void Audit::ask(Witness& witness) {
  enter(Stage::kAsking, (is_strict_ ? 10 : 1) * kWitnessTimeoutMs);
  witness.was_asked = true;
  witness.awaited = ++serial_;
  env_.send(
      witness.address,
      encode(BlockRequest{serial_, *witness.incarnation, *names_.begin(), offset_, env_.sizes.block,
                          own_.digest, is_strict_ ? Tolerance::kNone : Tolerance::kDamaged}));
}

bool Audit::receive(std::string_view message) {
  const auto asked_with = [this](std::uint64_t serial) {
    return std::find_if(witnesses_.begin(), witnesses_.end(), [serial](const Witness& it) {
      return serial != 0 && it.awaited == serial;
    });
  };
  const auto is_awaited = [](const Witness& it) { return it.awaited != 0; };
  if (stage_ == Stage::kListing) {
    const auto listing = decode<Listing>(message);
    const auto witness = asked_with(listing ? listing->serial : 0);
    if (witness == witnesses_.end()) return false;
    witness->awaited = 0;
    const Checkpoint& position = listing->checkpoint;
    if (position.cluster_id == replica_.applied().cluster_id &&
        position.log_id.index >= position.consistent_from) {
      witness->incarnation = listing->incarnation;
      for (const std::string& name : listing->names) {
        if (is_listed(name)) names_.insert(name);
      }
    }
    if (std::none_of(witnesses_.begin(), witnesses_.end(), is_awaited)) end_listing();
    return true;
  }
  const auto block = stage_ == Stage::kAsking ? decode<Block>(message) : std::nullopt;
  const auto witness = asked_with(block ? block->serial : 0);
  if (witness == witnesses_.end()) return false;
  take(*witness, *block);
  std::erase_if(witnesses_, [](const Witness& it) { return !it.incarnation; });
  if (std::none_of(witnesses_.begin(), witnesses_.end(), is_awaited)) count_votes();
  return true;
}

void Audit::take(Witness& witness, const Block& block) {
  witness.awaited = 0;
  witness.position = block.consistent_from;
  if (block.status == Block::Status::kRestarted) witness.incarnation.reset();
  // A witness that lags has an older version of the file.
  if (block.consistent_from < own_.changed_at) return;
  if (block.status == Block::Status::kGone && own_.exists) witness.content = kNoSuchFile;
  if (block.status == Block::Status::kBytes)
    witness.content = fmt::format("{} {}", block.size, queue::store::payload_crc(block.bytes));
}

void Audit::count_votes() {
  if (witnesses_.size() < rules_.needed) return end_pass(/*is_complete=*/false);
  if (!witnesses_.front().was_asked) return ask(witnesses_.front());
  if (witnesses_.front().content.empty() && !is_strict_) return advance(/*skips_file=*/false);
  if (!witnesses_.back().was_asked) {
    for (Witness& witness : witnesses_) {
      if (!witness.was_asked) ask(witness);
    }
    return;
  }
  for (const Witness& candidate : witnesses_) {
    accuser_ = candidate;
    std::size_t votes = 0;
    for (const Witness& witness : witnesses_) {
      if (witness.content.empty() || witness.content != candidate.content) continue;
      ++votes;
      accuser_.position = std::max(accuser_.position, witness.position);
    }
    if (votes < rules_.needed) continue;
    // A single broker writes a file before it logs the write, so that entry may be yet to come.
    constexpr MonotonicMs kLoggingMs = 1000;
    confirm_at_ = env_.clock.now_ms() + (rules_.is_source ? kLoggingMs : 0);
    return enter(Stage::kConfirming, kWitnessTimeoutMs);
  }
  advance(/*skips_file=*/false);
}

// This replica has now applied every entry that the witnesses had. If the file has not changed
// meanwhile, all machines have read the same version of it.
void Audit::confirm() {
  struct Result {
    bool differs = false;
    bool is_valid = false;
  };
  const auto result = std::make_shared<Result>();
  const std::string name = *names_.begin();
  inspect(
      [this, result, name, offset = offset_, own = own_](const Applier& applier) {
        result->differs = read_own(applier, name, offset) == own;
        if (!result->differs || !own.exists || !own.read_error.empty()) return;
        const auto file = open_if_exists(env_.disk, name, Disk::OpenMode::kRead);
        result->is_valid = file && passes_checksums(name, *file).value_or(false);
      },
      [this, result, name] {
        if (!result->differs) return advance(/*skips_file=*/false);
        if (rules_.is_source && (result->is_valid || accuser_.content == kNoSuchFile)) {
          server::log_of(config::LogArea::kCluster)
              .error("{} is missing or corrupt on {}. This standby keeps its own copy", name,
                     accuser_.address);
          return advance(/*skips_file=*/true);
        }
        // The majority may have the same corrupt bytes. A witness that checks its file finds that
        // out, abstains, and repairs itself.
        if (result->is_valid && !is_strict_) return begin_vote(/*is_strict=*/true);
        const char* others = rules_.is_source ? "the source" : "the majority of the nodes";
        replica_.note_difference(
            !own_.read_error.empty() ? "cannot " + own_.read_error
            : !own_.exists
                ? fmt::format("{} is missing, although {} has it", name, others)
                : fmt::format("{} differs from that of {} near offset {}", name, others, offset_));
        end_pass(/*is_complete=*/false);
      });
}

void Audit::advance(bool skips_file) {
  const bool is_last = skips_file || own_.size < env_.sizes.block;
  offset_ = is_last ? 0 : offset_ + own_.size;
  if (is_last) names_.erase(names_.begin());
  enter(Stage::kPacing, kBetweenBlocksMs);
}

}  // namespace leveret::replication
