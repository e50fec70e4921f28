#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <thread>

#include "protocol/base/doorbell.h"
#include "protocol/base/mutex.h"
#include "queue/store/journal.h"

namespace leveret::queue::store {

// Syncs the journal: at once when somebody waits for it, else soon after something was written, or
// not at all. A second thread prepares the file that comes next, which may take the disk as long as
// many syncs.
class JournalThread {
 public:
  enum class Mode : std::uint8_t {
    kWhenWanted,  // want_sync() syncs
    kInterval,    // every so often, whoever waits
    kNever,       // the kernel decides
  };
  struct Options {
    Mode mode = Mode::kWhenWanted;
    // kInterval: time from one sync to the next. kWhenWanted: how long what nobody waits for stays
    // unsynced.
    std::chrono::milliseconds interval{40};
    // Called on one of these threads.
    std::function<void()> on_durable;
    std::function<void()> on_failed;
    // The disk has no space for the file that comes next, or for what it was to make durable; or it
    // has again. Each of the two is told of for itself.
    std::function<void(bool)> on_space;
    // Appends go to a new file.
    std::function<void()> on_rotated;
    // A sync took this long.
    std::function<void(std::chrono::microseconds)> on_synced;
  };
  static constexpr std::chrono::milliseconds kSlowSync{50};

  JournalThread(Journal& journal, Options options);
  // Syncs what was written.
  ~JournalThread();

  // Something was written, and somebody waits for it. Any thread.
  void want_sync();
  // Syncs on the calling thread, any. False: somebody else is syncing, and nothing was done.
  bool sync_here();
  // Something was written. Any thread; cheap if it was said before and nothing was synced since.
  void note_written();

 private:
  void run();
  void sync();
  // After a sync that took from then on. On a full disk it is tried again.
  void tell(bool synced, std::chrono::steady_clock::time_point begin);
  void try_again_later();
  void look_for_rotation();
  void prepare_files();
  void prepare();

  Journal& journal_;
  const Options options_;
  // When what is not synced yet was first written; 0: there is nothing. Not when this thread
  // noticed: on a busy machine that is later.
  std::atomic<std::chrono::steady_clock::rep> noted_at_{0};
  std::atomic<bool> wanted_{false};
  // The thread looks at noted_at_ within one interval, so note_written() need not wake it.
  std::atomic<bool> looks_soon_{false};
  std::atomic<bool> sync_refused_{false};  // the disk was full
  std::atomic<bool> stop_{false};
  Doorbell wake_;
  Mutex mutex_;
  std::condition_variable wake_preparer_;
  bool next_wanted_ LV_GUARDED_BY(mutex_) = false;
  bool out_of_space_ = false;  // the preparer's
  std::uint32_t known_file_ = 0;
  std::thread thread_;
  std::thread preparer_;
};

}  // namespace leveret::queue::store
