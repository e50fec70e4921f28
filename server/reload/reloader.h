#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/broker.h"
#include "server/reload/file_watch.h"
#include "server/runtime/loop/workers.h"

namespace leveret::server {

// Reloads the configuration of one process, for the command, SIGHUP and --watch-config. It reads
// the file, makes a plan, decides, and applies the file first to the listeners and then to the
// broker. One reload runs at a time, and never on an event loop.
class Reloader final : public Reloads {
 public:
  // The references must stay valid until stop() has returned.
  struct Process {
    Loop& loop;  // owns the next two
    Sockets& sockets;
    Credentials& credentials;
    // The rest is for a node of a cluster. accept() runs on `loop`.
    std::function<void(const config::Configuration&)> accept = {};
    std::function<std::string()> leader_digest = {};
  };

  // `broker` is null in a process that has none yet.
  Reloader(ConfigurationSource source, config::Configuration running, Process process,
           Broker* broker = nullptr);
  ~Reloader() override { stop(); }

  // Calls start() while no reload runs, so that the broker that it returns misses none.
  void start_broker(const std::function<Broker&()>& start);
  // Waits for a running reload, and refuses later ones.
  void stop();

  // Does not block.
  void take_signal();
  ReloadReport reload_here(const ReloadRequest& request);
  std::vector<ReloadReport> reload(const ReloadRequest& request) override {
    return {reload_here(request)};
  }
  ReloadStatus status() const override { return *status_.get(); }
  // ReloadReport::digest of the configuration in effect.
  std::string digest() const;

 private:
  // The result of reading the files: an error, or the other two.
  struct Candidate {
    config::Configuration configuration;
    std::optional<Credentials> credentials;
    std::string error;
  };

  Candidate read(const std::optional<std::string>& text) const LV_REQUIRES(mutex_);
  ReloadReport run(const ReloadRequest& request, const Candidate& fresh, bool logs_refusal)
      LV_REQUIRES(mutex_);
  void plan_settings(const config::Configuration& fresh, bool is_signal, ReloadReport* report)
      LV_REQUIRES(mutex_);
  void require_consent(const ReloadRequest& request, const config::Configuration& fresh,
                       ReloadReport* report) LV_REQUIRES(mutex_);
  void apply(const Candidate& fresh, bool is_signal, ReloadReport* report) LV_REQUIRES(mutex_);
  void install(const Candidate& fresh, bool is_signal) LV_REQUIRES(mutex_);
  void restore(const Candidate& old) LV_REQUIRES(mutex_);
  void note_result(const ReloadReport& report) LV_REQUIRES(mutex_);
  void poll_later();
  void poll_files();

  const ConfigurationSource source_;
  const Process process_;
  mutable Mutex mutex_;
  config::Configuration running_ LV_GUARDED_BY(mutex_);
  Broker* broker_ LV_GUARDED_BY(mutex_);
  std::optional<FileWatch> watch_ LV_GUARDED_BY(mutex_);
  bool is_stopped_ LV_GUARDED_BY(mutex_) = false;
  Latest<ReloadStatus> status_;
  std::atomic<bool> signal_waits_{false};
  Workers worker_{"reload", 1};
};

}  // namespace leveret::server
