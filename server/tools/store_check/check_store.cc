#include "server/tools/store_check/check_store.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <utility>
#include <vector>

#include "config/metadata/metadata_recovery.h"
#include "queue/store/checks/repair.h"
#include "queue/store/checks/verify.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/disk/format_file.h"
#include "queue/store/disk/posix_disk.h"
#include "queue/store/store_progress.h"
#include "queue/stream/check.h"
#include "server/core/durability/data_directory.h"
#include "server/ha/replication/replica.h"
#include "server/runtime/loop/system_clock.h"
#include "server/tools/store_check/check_store_report.h"

namespace leveret::server {
namespace {

namespace fs = std::filesystem;
namespace store = queue::store;

constexpr int kSound = 0;
constexpr int kDamaged = 1;
constexpr int kCannot = 2;
constexpr const char* kSetAsideDirectory = "damaged";

// The store cannot be looked at, or not be mended.
class CheckError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

void check(const store::DiskFailure& failure) {
  if (failure) throw CheckError(failure->what);
}

template <typename T>
T value_of(store::DiskResult<T> result) {
  if (!result) throw CheckError(result.error().what);
  return std::move(*result);
}

queue::store::StoreProgress progress(const char* what, const Clock& clock) {
  return {what, clock, [](const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); }};
}

StoreReport look(const std::string& directory, store::Disk& disk, const Clock& clock) {
  StoreReport report;
  const store::FormatCheck format = store::inspect_format_file(disk);
  if (!format.refusal.empty()) throw CheckError(format.refusal);
  std::vector<replication::Difference> differences;
  if (replication::is_replica(disk)) differences = replication::compare_with_log(disk);
  report.definitions = check_definitions(directory);
  if (!report.definitions.refusal.empty()) throw CheckError(report.definitions.refusal);
  if (!format.notice.empty()) {
    report.definitions.damages.insert(report.definitions.damages.begin(),
                                      {store::kFormatFileName, 0, 0, format.notice});
  }
  report.retained = check_retained(directory);
  if (!report.retained.refusal.empty()) throw CheckError(report.retained.refusal);
  report.store = value_of(store::verify(disk, progress("checking the store", clock)));
  if (report.store.refusal) throw CheckError(*report.store.refusal);
  check(queue::stream::verify_streams(disk, &report.store));
  for (const replication::Difference& difference : differences)
    report.store.damages.push_back({difference.file, 0, 0, difference.what});
  return report;
}

// Files that were renamed because they were damaged.
bool was_set_aside(const std::string& name) {
  return store::is_set_aside(name) || (name.starts_with("stream-") && name.ends_with(".damaged")) ||
         name == std::string(store::kFormatFileName) + ".damaged" ||
         ((name.starts_with("definitions.") || name.starts_with("retained.")) &&
          name.find(".damaged-") != std::string::npos);
}

// What lies there from earlier times stays.
std::string free_name(const fs::path& directory, const std::string& name) {
  std::string candidate = name;
  for (int number = 2; fs::exists(directory / candidate); ++number) {
    candidate = name + "-" + std::to_string(number);
  }
  return candidate;
}

// Moves what was renamed in the data directory to the one for damaged files.
void gather(const fs::path& directory, store::Disk& disk, store::Disk& damaged) {
  const fs::path aside = directory / kSetAsideDirectory;
  for (const std::string& name : value_of(disk.list())) {
    if (was_set_aside(name)) fs::rename(directory / name, aside / free_name(aside, name));
  }
  check(damaged.sync_directory());
  check(disk.sync_directory());
}

void mend(const std::string& directory, store::Disk& disk, const Clock& clock,
          StoreReport* report) {
  const std::string aside = (fs::path(directory) / kSetAsideDirectory).string();
  if (::mkdir(aside.c_str(), S_IRWXU) != 0 && errno != EEXIST) {
    throw CheckError("cannot create " + aside + ": " + std::generic_category().message(errno));
  }
  check(disk.sync_directory());
  const auto damaged = value_of(store::open_posix_disk(aside));
  const auto before = value_of(damaged->list());
  RepairOutcome& outcome = *report->repair;
  outcome.changed = true;
  store::Verification of_queues = report->store;
  if (std::erase_if(of_queues.damages,
                    [](const auto& it) { return it.file.starts_with("stream-"); }) > 0)
    check(queue::stream::repair_streams(disk, report->store, queue::store::draw_random));
  if (!of_queues.sound()) {
    check(store::repair(disk, *damaged, of_queues, queue::store::draw_random,
                        progress("repairing", clock)));
  }
  if (!report->definitions.damages.empty()) {
    const store::FormatCheck format = store::check_format_file(disk);
    if (!format.notice.empty()) outcome.notices.push_back(format.notice);
    if (!format.refusal.empty()) throw CheckError(format.refusal);
    // Without definitions there is nothing to mend.
    if (report->definitions.files > 0) {
      const auto recovered =
          config::recover_copies(directory, config::known_migrations(),
                                 config::DatabaseFiles::direct(), /*is_repair=*/true);
      for (const std::string& notice : recovered.notices) outcome.notices.push_back(notice);
    }
  }
  if (!report->retained.damages.empty()) outcome.notices.push_back(repair_retained(directory));
  gather(directory, disk, *damaged);
  for (const std::string& name : value_of(damaged->list())) {
    if (std::binary_search(before.begin(), before.end(), name)) continue;
    outcome.set_aside.push_back(std::string(kSetAsideDirectory) + "/" + name);
  }
}

int run(const CheckStoreOptions& options) {
  const SystemClock clock;
  using Purpose = DataDirectory::Purpose;
  const DataDirectory directory(options.directory,
                                options.repair ? Purpose::kRepair : Purpose::kInspect);
  try {
    const auto disk = value_of(store::open_posix_disk(directory.path()));
    if (replication::is_replica(*disk) && options.repair)
      throw CheckError(
          "belongs to a warm standby or a cluster node; its files are replicated, and a repair "
          "would make them differ");
    StoreReport report = look(directory.path(), *disk, clock);
    bool sound = report.sound();
    if (options.repair) {
      RepairOutcome& outcome = report.repair.emplace();
      outcome.messages_before = outcome.messages_after = report.store.messages();
      if (!sound) {
        mend(directory.path(), *disk, clock, &report);
        const StoreReport after = look(directory.path(), *disk, clock);
        outcome.messages_after = after.store.messages();
        sound = outcome.sound = after.sound();
        if (!sound) outcome.notices.emplace_back("some damage remains; run --repair again");
      }
    }
    const std::string text = options.json ? json_report(report) : text_report(report);
    std::fputs(text.c_str(), stdout);
    return sound ? kSound : kDamaged;
  } catch (const CheckError& error) {
    throw CheckError("data directory " + directory.path() + ": " + error.what());
  }
}

}  // namespace

int check_store(const CheckStoreOptions& options) {
  try {
    // Standard output is for the report.
    spdlog::set_default_logger(spdlog::stderr_logger_mt("check"));
    return run(options);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return kCannot;
  }
}

}  // namespace leveret::server
