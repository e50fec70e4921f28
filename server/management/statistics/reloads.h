#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/core/control/loading/file_drift.h"

namespace leveret::server {

struct BrokerContext;

struct ReloadRequest {
  enum class Mode : std::uint8_t {
    kDryRun,
    kCheck,   // changes nothing, but a refusal counts as a failed reload
    kApply,   // all or nothing
    kSignal,  // see Consent::kPolicies
    kWatch,   // see Consent::kNone
  };

  Mode mode = Mode::kDryRun;
  bool allows_loss = false;
  // Errors and warnings may quote files and variables, so only a local caller gets their texts.
  bool is_local = true;
  std::optional<std::string> text = {};  // for kDryRun: stands in for the contents of the file
  bool is_for_other_node = false;        // the settings in `text` are not compared
  std::string text_name = {};  // of the file that has `text`; it may be that of an included file
};

// The plan and the result of a reload on one node. The API description lists the words.
struct ReloadReport {
  struct Item {
    std::string action, text;
  };

  void add(const char* action, std::string text) { items.push_back({action, std::move(text)}); }
  void fail(std::string text) {
    result = "failed";
    add("error", std::move(text));
  }
  bool is_refused() const { return result == "failed" || result == "would_lose"; }

  std::string node, file;
  std::string result = "planned";
  std::vector<Item> items = {};
  std::uint64_t lost = 0;  // messages
  // In a cluster: identifies the sections of the file that can drop messages.
  std::string digest = {};
};

// A change of the file that is not in effect yet.
struct HeldChange {
  std::string text() const { return reason.empty() ? object : object + ": " + reason; }

  std::string_view kind;  // "queue", "exchange" or "vhost"
  std::string vhost, name;
  std::string object;  // a result of describe_definition()
  std::string reason;
  bool is_conflict = false;  // No consent can apply it.
};

struct ReloadStatus {
  std::string failure;  // of the last reload; it quotes nothing from the file
  std::vector<std::string> restart_keys;
  std::int64_t applied_at_ms = 0;  // of the last reload, since 1970; 0: there was none
  std::string edited_file = {};    // one that has changed since it was last read
};

// What the API and the metrics see of reloading. Any thread.
class Reloads {
 public:
  virtual ~Reloads() = default;
  // Blocks. Returns a report for each node of a cluster, or the one of this process.
  virtual std::vector<ReloadReport> reload(const ReloadRequest& request) = 0;
  virtual ReloadStatus status() const = 0;
};

// Logs the changes that are newly held back, and those that no longer are.
void log_held_changes(const std::vector<HeldChange>& before, const std::vector<HeldChange>& now);

// Waits for the control loop, which does other work in between.
std::vector<Drift> find_drift(const BrokerContext& node, const config::Definitions& file);

}  // namespace leveret::server
