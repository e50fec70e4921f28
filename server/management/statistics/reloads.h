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
    kSignal,  // as kWatch, but see PlanTerms::applies_policies
    kWatch,   // holds back what it cannot apply safely
  };

  Mode mode = Mode::kDryRun;
  bool allows_loss = false;
  // Errors and warnings may quote files and variables, so only a local caller gets their texts.
  bool is_local = true;
  std::optional<std::string> text = {};  // for kDryRun: stands in for the contents of the file
  bool is_for_other_node = false;        // the settings in `text` are not compared
  std::string text_name = {};  // of the file that has `text`; it may be that of an included file
  bool follows_refused_loss = false;  // The leader has refused the same file for its losses.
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
  std::uint64_t lost = 0;           // messages
  bool endangers_messages = false;  // A change would drop messages, now or later.
  // In a cluster: identifies the sections of the file that can drop messages.
  std::string digest = {};
};

// A change of the file that is not in effect yet.
struct HeldChange {
  std::string text() const { return reason.empty() ? object : object + ": " + reason; }
  // It stays the same while the file does.
  std::string identity() const { return wanted.empty() ? object : object + ": " + wanted; }

  std::string_view kind;  // "queue", "exchange", "vhost" or "node"
  std::string vhost, name;
  std::string object;  // a result of describe_definition()
  std::string reason;
  bool is_conflict = false;  // No consent can apply it.
  std::string wanted = {};   // the file's value, such as "max-length 10"
};

// ReloadStatus::failure after the watch has applied only a part of the file.
inline constexpr const char* kPartlyApplied = "some changes are held back";

struct ReloadStatus {
  std::string failure;  // of the last reload; it quotes nothing from the file
  std::vector<std::string> restart_keys;
  std::int64_t applied_at_ms = 0;  // of the last reload, since 1970; 0: there was none
  std::string edited_file = {};    // one that has changed since it was last read
  std::string replaced_file = {};  // see find_replaced_mount()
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
