#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/broker.h"
#include "server/reload/file_watch.h"
#include "server/reload/planner.h"
#include "server/runtime/loop/workers.h"

namespace leveret::server {

// Reloads the configuration of one process, for the command, SIGHUP and --watch-config. It reads
// the file, makes a plan, decides, and applies the file first to the listeners and then to the
// broker. One reload runs at a time, and never on an event loop. It also applies the changes that
// were held back, as soon as it can.
class Reloader final : public Reloads {
 public:
  // The references must stay valid until stop() has returned.
  struct Process {
    Loop& loop;  // owns the next two
    Sockets& sockets;
    Credentials& credentials;
    // The rest is for a node of a cluster. accept() runs on `loop`.
    std::function<void(const config::Configuration&)> accept = {};
    std::function<bool(std::int64_t)> all_have_read_file = {};  // see Replication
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
  ReloadStatus status() const override;
  // Of the file that this process has last accepted. Does not block.
  config::FileIdentity file_identity() const { return file_.get()->as_read; }
  std::shared_ptr<const config::Configuration> accepted_file() const { return file_.get(); }
  // ReloadReport::digest of the configuration in effect.
  std::string digest() const;

 private:
  // The result of reading the files: an error, or the others.
  struct Candidate {
    config::Configuration file;           // as it was read
    config::Configuration configuration;  // with what is carried over
    std::optional<Credentials> credentials;
    std::string error;
  };

  Candidate read(const ReloadRequest& request) const LV_REQUIRES(mutex_);
  // Sets the other members from fresh->file.
  void complete(bool keeps_applied, Candidate* fresh) const LV_REQUIRES(mutex_);
  ReloadReport run(const ReloadRequest& request, const Candidate& fresh, bool logs_refusal)
      LV_REQUIRES(mutex_);
  void plan_and_apply(const ReloadRequest& request, const Candidate& fresh, ReloadReport* report)
      LV_REQUIRES(mutex_);
  // `report` may be null.
  FilePlan make_plan(const config::Configuration& fresh, const PlanTerms& terms,
                     ReloadReport* report) const LV_REQUIRES(mutex_);
  void apply(const Candidate& fresh, const FilePlan& plan, bool is_atomic, ReloadReport* report)
      LV_REQUIRES(mutex_);
  void install(const Candidate& fresh, const FilePlan& plan, bool is_atomic) LV_REQUIRES(mutex_);
  void restore(const Candidate& old, const config::Catalog& made) LV_REQUIRES(mutex_);
  void note_result(const ReloadReport& report) LV_REQUIRES(mutex_);
  // Calls poll() in a second, unless there is nothing to watch or to retry.
  void poll_later() LV_REQUIRES(mutex_);
  void poll();
  void poll_files() LV_REQUIRES(mutex_);
  void retry_held_changes() LV_REQUIRES(mutex_);
  bool awaits_other_nodes() const LV_REQUIRES(mutex_) {
    return running_.is_outdated && process_.all_have_read_file;
  }
  void adopt_file_of_all_nodes() LV_REQUIRES(mutex_);

  const ConfigurationSource source_;
  const Process process_;
  mutable Mutex mutex_;
  config::Configuration running_ LV_GUARDED_BY(mutex_);
  Broker* broker_ LV_GUARDED_BY(mutex_);
  std::optional<FileWatch> watch_ LV_GUARDED_BY(mutex_);
  bool is_stopped_ LV_GUARDED_BY(mutex_) = false;
  bool is_poll_due_ LV_GUARDED_BY(mutex_) = false;
  bool has_refused_loss_ LV_GUARDED_BY(mutex_) = false;  // SIGHUP then consents to nothing
  MonotonicMs retry_at_ LV_GUARDED_BY(mutex_) = 0;
  Latest<config::Configuration> file_;  // `running_` as it was read
  Latest<ReloadStatus> status_;
  std::atomic<bool> signal_waits_{false};
  Workers worker_{"reload", 1};
};

}  // namespace leveret::server
