#include "server/tools/ctl/migrate/migrate.h"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/migrate/checks.h"
#include "server/tools/ctl/migrate/console.h"
#include "server/tools/ctl/migrate/final_check.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl::migration {
namespace {

class Migration {
 public:
  explicit Migration(const Invocation& call)
      : settings_(read_settings(call)),
        console_(!call.is_verbose()),
        old_(settings_),
        new_(call, old_),
        definitions_(settings_, old_, new_),
        mover_(settings_, old_, new_, definitions_) {}

  void run() {
    mover_.watch().watch_clients();
    check();
    if (settings_.dry_run) return console_.say("This was a dry run, so nothing was changed.");
    // A second signal loses nothing, but leaves the shovels running.
    catch_interruptions();
    std::optional<FinalCheck> result;
    try {
      mover_.prepare();
      console_.say("The definitions are imported. Clients can connect to Leveret now.");
      result = move();
    } catch (const std::exception&) {
      clean_up();
      throw;
    }
    if (result) return conclude(*result);
    console_.say("Stopping the shovels ...");
    clean_up();
    throw Failure(EX_TEMPFAIL,
                  fmt::format("Interrupted after {}. Run the command again to continue.",
                              count_of(mover_.watch().moved(), "message")));
  }

 private:
  using Time = Mover::Time;

  void check() {
    const JsonFields& overview = old_.overview();
    console_.say(
        fmt::format("Checking {} {} at {} ...", overview.text_or("product_name", "RabbitMQ"),
                    overview.text_or("product_version", overview.text_or("rabbitmq_version")),
                    settings_.management.shown()));
    Findings findings;
    const std::string messages = check_brokers(settings_, old_, new_, &findings);
    console_.say(definitions_.preview(&findings));
    console_.say(messages);
    for (const std::string& note : findings.notes) console_.say("Note: " + note);
    for (const std::string& problem : findings.problems) console_.say("Problem: " + problem);
    if (findings.problems.empty() || settings_.force) return;
    throw Failure(EX_DATAERR, fmt::format("The check found {}, so nothing was changed. Solve them, "
                                          "or accept them with --force.",
                                          count_of(std::ssize(findings.problems), "problem")));
  }

  // Empty: interrupted. Outlasts an outage of either broker for as long as --timeout says.
  std::optional<FinalCheck> move() {
    std::optional<Time> failing_since;
    while (!is_interrupted()) {
      try {
        step();
        if (last_check_.is_over) return last_check_;
        failing_since.reset();
      } catch (const Outage& outage) {
        const Time now = std::chrono::steady_clock::now();
        if (!failing_since) failing_since = now;
        if (now - *failing_since >= settings_.timeout) throw;
        mover_.watch().start_quiet_period();
        console_.show(mover_.report().progress(), {outage.what()});
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(failing_since ? 500 : 100));
    }
    return std::nullopt;
  }

  void step() {
    mover_.step();
    std::vector<std::string> waits = mover_.report().waits();
    const Time now = std::chrono::steady_clock::now();
    if (!mover_.watch().is_idle()) {
      last_check_ = {};
    } else if (mover_.watch().is_quiet() && now >= check_at_) {
      last_check_ = run_final_check(old_, new_, mover_);
      const Time end = std::chrono::steady_clock::now();
      check_at_ = end + std::max<Time::duration>(std::chrono::seconds(1), end - now);
    }
    if (!last_check_.wait.empty()) waits.push_back(last_check_.wait);
    for (const std::string& note : definitions_.take_notes()) console_.say("Note: " + note);
    for (const std::string& note : mover_.watch().take_notes()) console_.say("Note: " + note);
    for (const std::string& problem : mover_.watch().late_problems()) {
      if (reported_.insert(problem).second) console_.say("Problem: " + problem);
    }
    if (!last_check_.is_over) console_.show(mover_.report().progress(), std::move(waits));
  }

  void clean_up() {
    console_.clear();
    try {
      mover_.remove_shovels();
    } catch (const std::runtime_error& error) {
      console_.say(error.what());
      console_.say(
          "The shovels could not be stopped, and go on moving messages. Do not delete them: the "
          "next run takes them over.");
    }
  }

  void conclude(const FinalCheck& result) {
    const std::string what =
        settings_.vhost ? fmt::format("RabbitMQ's vhost '{}'", *settings_.vhost) : "RabbitMQ";
    console_.say("Balance of all runs (moved = queued + consumed + dropped + missing):");
    for (const std::string& line : mover_.report().balance_table()) console_.say(line);
    console_.say(fmt::format("Moved {} in this run.", count_of(mover_.watch().moved(), "message")));
    for (const std::string& text : result.left_behind) console_.say("Left behind: " + text);
    const std::vector<std::string> losses = mover_.watch().losses();
    for (const std::string& text : losses) console_.say("Missing: " + text);
    if (!losses.empty()) {
      throw Failure(EX_SOFTWARE, fmt::format("The migration of {} is incomplete, because moved "
                                             "messages are missing. They are listed above.",
                                             what));
    }
    if (!result.left_behind.empty() || (!reported_.empty() && !settings_.force)) {
      throw Failure(EX_SOFTWARE,
                    fmt::format("It is not safe to switch off {}, because it has messages or "
                                "definitions that Leveret lacks. They are listed above.",
                                what));
    }
    console_.say(fmt::format(
        "{0} has no clients, and all of its messages are in Leveret. It is safe to switch it off.",
        what));
  }

  const Settings settings_;
  Console console_;
  OldBroker old_;
  NewBroker new_;
  Definitions definitions_;
  Mover mover_;
  FinalCheck last_check_;
  Time check_at_;
  std::set<std::string> reported_;  // problems that came up after the check
};

}  // namespace
}  // namespace leveret::ctl::migration

namespace leveret::ctl {

// The texts hold names and reasons from the old broker, which must not steer the terminal.
void migrate(const Invocation& call) {
  try {
    migration::Migration(call).run();
  } catch (const Failure& failure) {
    throw Failure(failure.code, printable(failure.what()));
  } catch (const migration::Outage& outage) {
    throw Failure(EX_UNAVAILABLE, printable(outage.what()));
  } catch (const std::exception& error) {
    throw Failure(EX_DATAERR, printable(error.what()));
  }
}

}  // namespace leveret::ctl
