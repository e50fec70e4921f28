#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/replica.h"

namespace leveret::replication {

// Compares every block of a replica's files with those of other machines, the witnesses. It works
// slowly and in the background. If enough witnesses agree on other content, it reports a difference
// to the replica.
//
// The machines apply the log at different times. So a block counts only if its file has not changed
// between the log indexes at which the machines have read it. The audit uses the requests of a
// snapshot fetch, which every release answers.
//
// Only the replica's thread uses it. It must live as long as the replica.
class Audit {
 public:
  struct Witnesses {
    std::vector<std::string> addresses;  // the witnesses that can be asked now
    std::size_t needed = 1;              // how many must agree to outvote this replica
    // True on a warm standby, whose only witness is its source. That is not a majority, so the
    // source cannot outvote a file that passes its checksums, or a file that the source lacks.
    bool is_source = false;
  };

  // `witnesses` is called at the beginning of each pass.
  Audit(const Environment& env, Replica& replica, std::function<Witnesses()> witnesses);

  // Must be called every few milliseconds.
  void tick();
  // Returns false if the message is not for the audit.
  bool receive(std::string_view message);

 private:
  enum class Stage : std::uint8_t { kResting, kListing, kPacing, kReading, kAsking, kConfirming };
  struct Witness {
    std::string address;
    // Empty until the witness has listed consistent files.
    std::optional<std::uint64_t> incarnation = {};
    std::uint64_t awaited = 0;   // the serial of the unanswered request, or 0
    bool was_asked = false;      // it was asked about the current block
    std::string content = {};    // identifies its block if that differs from the local one
    std::uint64_t position = 0;  // the log index at which it has read the block
  };
  struct OwnBlock {
    bool operator==(const OwnBlock&) const = default;

    bool exists = false;
    std::uint64_t size = 0;
    std::string digest = {};
    std::uint64_t changed_at = UINT64_MAX;
    std::string read_error = {};
  };

  void begin_pass();
  void end_listing();
  void end_pass(bool is_complete);
  void enter(Stage stage, MonotonicMs limit_ms);
  // Runs job() on the apply worker, and done() unless the pass has ended meanwhile.
  void inspect(std::function<void(const Applier&)> job, std::function<void()> done);
  OwnBlock read_own(const Applier& applier, const std::string& name, std::uint64_t offset) const;
  void read_block();
  // With `is_strict`, the witnesses verify the checksums of the entire file before they answer.
  void begin_vote(bool is_strict);
  void ask(Witness& witness);
  void take(Witness& witness, const Block& block);
  void count_votes();
  void confirm();
  void advance(bool skips_file);

  const Environment& env_;
  Replica& replica_;
  const std::function<Witnesses()> find_witnesses_;
  Stage stage_ = Stage::kResting;
  MonotonicMs deadline_;  // when the current stage ends
  MonotonicMs began_at_ = 0;
  MonotonicMs rest_ms_;
  std::uint64_t serial_;
  std::uint64_t passes_ = 0;
  std::uint64_t attempts_ = 0;

  // The remaining members describe the current pass.
  std::uint64_t incarnation_ = 0;
  Witnesses rules_;
  std::vector<Witness> witnesses_;
  std::set<std::string> names_;  // the remaining files; the first one is being compared
  std::uint64_t offset_ = 0;
  OwnBlock own_;
  int failed_reads_ = 0;  // in a row
  bool is_strict_ = false;
  MonotonicMs confirm_at_ = 0;
  // One of the witnesses that outvote this replica, with the highest position among them.
  Witness accuser_;
};

}  // namespace leveret::replication
