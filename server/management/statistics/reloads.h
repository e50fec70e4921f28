#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/core/control/file_drift.h"

namespace leveret::server {

struct BrokerContext;

struct ReloadRequest {
  enum class Mode : std::uint8_t {
    kDryRun,
    kCheck,   // changes nothing, but a refusal counts as a failed reload
    kApply,   // all or nothing
    kSignal,  // applies what it can, also with losses, and changes no arguments
  };

  Mode mode = Mode::kDryRun;
  bool allows_loss = false;
  // Errors and warnings may quote files and variables, so only a local caller gets their texts.
  bool is_local = true;
  std::optional<std::string> text = {};  // for kDryRun: stands in for the contents of the file
  bool is_for_other_node = false;        // the settings in `text` are not compared
  std::string leader_digest = {};        // see ReloadReport::digest; empty: not known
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

struct ReloadStatus {
  std::string failure;  // of the last reload; it quotes nothing from the file
  std::vector<std::string> restart_keys;
};

// What the API and the metrics see of reloading. Any thread.
class Reloads {
 public:
  virtual ~Reloads() = default;
  // Blocks. Returns a report for each node of a cluster, or the one of this process.
  virtual std::vector<ReloadReport> reload(const ReloadRequest& request) = 0;
  virtual ReloadStatus status() const = 0;
};

// Waits for the control loop, which does other work in between.
std::vector<Drift> find_drift(const BrokerContext& node, const config::Definitions& file);

}  // namespace leveret::server
