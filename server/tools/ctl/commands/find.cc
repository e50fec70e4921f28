#include <algorithm>
#include <atomic>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// Asks the broker for one step of the search after another, and collects the results.
class VhostSearch {
 public:
  explicit VhostSearch(const Invocation& call) : call_(call) {}

  void run() {
    catch_interruptions();
    try {
      const ProgressLine progress(call_, "Searching", [this] { return totals(); });
      while (!is_complete_ && matches_.size() < count_max_ && !is_interrupted()) take_step();
    } catch (const Failure&) {
      if (!is_interrupted()) {
        if (!matches_.empty()) print_matches();
        throw;
      }
    }
    print_matches();
    print_notes();
    if (is_complete_) return;
    if (is_interrupted()) throw Failure(kExitCancelled, "Interrupted. The search is not complete.");
    print_err("Stopped in queue '{}'. Use a higher --count to search further.\n",
              printable(next_queue_));
  }

 private:
  void take_step() {
    constexpr std::uint64_t kMatchesPerStep = 1000;
    constexpr std::uint64_t kBodyBytesInTable = 60;
    const JsonFields step = post_json(call_, "find/{v}", [&](JsonWriter& out) {
      out.field("rule", call_.words[1]).field("cursor", cursor_);
      out.field("count", std::min(kMatchesPerStep, count_max_ - matches_.size()));
      if (!call_.wants_json()) out.field("truncate", kBodyBytesInTable);
    });
    for (JsonFields& match : step.objects("messages")) {
      // A message that is delivered during the search is found as ready, and again as unacked.
      if (seen_.emplace(match.text("queue"), match.integer("id")).second)
        matches_.push_back(std::move(match));
    }
    for (const JsonFields& it : step.objects("skipped"))
      skipped_[cell_text(it, "reason")].insert(cell_text(it, "queue"));
    found_ = std::ssize(matches_);
    searched_ += step.integer("searched");
    queues_ += step.integer("queues_searched");
    warnings_ = step.words("warnings");
    is_complete_ = !step.has("cursor");
    cursor_ = step.text_or("cursor");
    next_queue_ = step.text_or("next_queue");
  }

  // Also called by the thread of the progress line.
  std::string totals() const {
    return fmt::format("{} found, {} searched, {} completed", found_.load(),
                       count_of(searched_, "message"), count_of(queues_, "queue"));
  }

  void print_matches() const {
    Columns columns{"queue", "state", "id", "exchange", "routing_key"};
    if (call_.wants_json()) {
      columns.insert(columns.end(), {"discard", "properties", "payload_encoding"});
    } else {
      columns.insert(columns.end(), {"reason=discard.reason", "source=discard.source"});
    }
    columns.emplace_back("payload");
    print_table(call_, columns, matches_);
  }

  void print_notes() const {
    constexpr std::size_t kNamesShown = 5;
    call_.announce(totals() + ".");
    std::fflush(stdout);
    for (const std::string& warning : warnings_) print_err("Warning: {}\n", printable(warning));
    for (const auto& [reason, queues] : skipped_) {
      std::vector<std::string> names(queues.begin(), queues.end());
      if (names.size() > kNamesShown) {
        names.resize(kNamesShown);
        names.push_back(fmt::format("and {} more", queues.size() - kNamesShown));
      }
      print_err("Not searched ({}): {}\n", reason, fmt::join(names, ", "));
    }
  }

  const Invocation& call_;
  const std::uint64_t count_max_ = call_.has("count") ? call_.count_limit() : 100;
  std::string cursor_;
  std::string next_queue_;
  bool is_complete_ = false;
  Rows matches_;
  std::set<std::pair<std::string, std::int64_t>> seen_;   // queue and id
  std::map<std::string, std::set<std::string>> skipped_;  // queues by reason
  std::vector<std::string> warnings_;
  std::atomic<std::int64_t> found_{0};
  std::atomic<std::int64_t> searched_{0};
  std::atomic<std::int64_t> queues_{0};
};

}  // namespace

Command find_messages_command() {
  return {
      .usage = "find RULE",
      .summary = "Search all queues of a vhost for messages",
      .description =
          "Lists the messages that match a content rule, and changes nothing. The state of a "
          "message is `ready`, `unacked`, `delayed`, `stream`, `discarded`, or `dead_letter` while "
          "it waits to be dead-lettered. A table shows the start of each body, and `--formatter "
          "json` shows complete messages.\nExclusive queues and queues that you may not read are "
          "not searched, and are named on standard error. A message that moves during the search "
          "can be missed. Press Ctrl-C to stop and see the matches so far.",
      .example = "find 'body.order = 1042'",
      .options = {{"count", "NUMBER", "Stop after this many matches. Default: 100."}},
      .run = [](const Invocation& call) { VhostSearch(call).run(); }};
}

}  // namespace leveret::ctl
