#include "server/ha/backup/restore.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <memory>
#include <sys/stat.h>
#include <unistd.h>

#include "config/metadata/metadata_database.h"
#include "config/model/links_stopped.h"
#include "queue/store/disk/format_file.h"
#include "queue/store/disk/posix_disk.h"
#include "queue/stream/check.h"
#include "server/core/durability/data_directory.h"
#include "server/ha/backup/archive.h"
#include "server/ha/replication/files.h"
#include "server/runtime/options/container_listeners.h"

namespace leveret::backup {
namespace {

using replication::must;

// This marker is durable before the first data file is created, and is removed when the last one is
// durable.
constexpr const char* kIncompleteMarker = "RESTORE.incomplete";

// These hold no data. A broker or a restore may have left them.
bool is_bookkeeping(const std::string& name) {
  return name == "leveret.lock" || name == queue::store::kFormatFileName || name == "FORMAT.new" ||
         name == server::kOpenListenersMarker;
}

bool has_incomplete_marker(const std::string& directory) {
  std::error_code unreadable;
  return std::filesystem::exists(directory + "/" + kIncompleteMarker, unreadable);
}

void require_empty(const std::string& directory) {
  const bool was_interrupted = has_incomplete_marker(directory);
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    const std::string name = entry.path().filename();
    if (name == "lost+found" || is_bookkeeping(name)) continue;
    if (was_interrupted && (name == kIncompleteMarker || is_data_file(name))) continue;
    throw BackupError(
        fmt::format("the directory is not empty: it has {}; empty it, or name another with "
                    "--data-dir",
                    name));
  }
}

void prepare_directory(const std::string& directory) {
  if (std::filesystem::create_directories(directory))
    must(must(queue::store::open_posix_disk(directory + "/.."))->sync_directory());
  require_empty(directory);
  struct stat status {};
  if (::stat(directory.c_str(), &status) == 0 && status.st_uid != ::geteuid()) {
    throw BackupError(
        fmt::format("the directory belongs to user {}; run the restore as that user, so that the "
                    "broker can use the files",
                    status.st_uid));
  }
}

void remove_data_files(queue::store::Disk& disk) {
  for (const std::string& name : replication::list_replicated(disk)) must(disk.remove(name));
  must(disk.sync_directory());
}

void leave_empty(queue::store::Disk& disk) {
  remove_data_files(disk);
  for (const std::string& name : must(disk.list())) {
    if (name == kIncompleteMarker || is_bookkeeping(name)) must(disk.remove(name));
  }
}

// Returns when the backup was taken, in milliseconds since 1970.
std::int64_t extract_archive(std::FILE* input, queue::store::Disk& disk) {
  std::unique_ptr<queue::store::File> file;
  const auto begin_file = [&](const std::string& name, std::uint64_t size) {
    if (file) must(file->sync());
    file = must(disk.open(name, queue::store::Disk::OpenMode::kCreate));
    must(file->truncate(size));
  };
  const auto write = [&](std::uint64_t offset, std::string_view bytes) {
    must(replication::write_bytes(*file, offset, bytes));
  };
  ArchiveReader reader({begin_file, write});
  std::string buffer(256U << 10, '\0');
  while (std::feof(input) == 0) {
    const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), input);
    if (std::ferror(input) != 0)
      throw BackupError(std::string("the archive cannot be read: ") + std::strerror(errno));
    reader.feed(std::string_view(buffer).substr(0, size));
  }
  reader.finish();
  must(file->sync());
  return reader.created_ms();
}

// A backup copies the files as they are, including damage that the broker had not noticed.
std::string describe_messages(queue::store::Disk& disk) {
  queue::store::Verification found = must(queue::store::verify(disk, [](auto, auto) {}));
  if (found.refusal) throw BackupError(*found.refusal);
  must(queue::stream::verify_streams(disk, &found));
  std::string text = fmt::format("It has {} stored messages.\n", found.messages());
  for (const std::string& name : found.damaged_files()) {
    text += fmt::format(
        "Warning: {} was already damaged on the broker. `leveret --verify` shows the details.\n",
        name);
  }
  return text;
}

void store_links_stopped(const std::string& directory) {
  const config::ParameterDefinition parameter{
      "", config::ParameterDefinition::kGlobal, config::kLinksStoppedParameter,
      protocol::FieldTableBuilder().boolean("value", true).take()};
  config::MetadataDatabase database(config::MetadataOptions{directory});
  database.commit({config::put_parameter(parameter, config::Origin::kClient)});
}

std::string utc_text(std::int64_t ms) {
  return fmt::format("{:%F %T} UTC", fmt::gmtime(ms / 1000));
}

std::string restore_from(std::FILE* input, const std::string& directory, bool stops_links) {
  // The first check keeps the lock file out of a foreign directory. The second one is reliable.
  prepare_directory(directory);
  const server::DataDirectory locked(directory, server::DataDirectory::Purpose::kRepair);
  require_empty(directory);
  const auto disk = must(queue::store::open_posix_disk(directory));
  try {
    must(replication::open_or_create(*disk, kIncompleteMarker)->sync());
    remove_data_files(*disk);
    const std::int64_t created_ms = extract_archive(input, *disk);
    must(queue::store::write_format_file(*disk, queue::store::kDirectoryFormat));
    std::string messages = describe_messages(*disk);
    if (stops_links) {
      store_links_stopped(directory);
      messages += "Shovels and federation links stay stopped until `leveretctl start_links`.\n";
    }
    must(disk->sync_directory());
    must(disk->remove(kIncompleteMarker));
    must(disk->sync_directory());
    return fmt::format("Restored the backup of {} into {}.\n{}", utc_text(created_ms),
                       locked.path(), messages);
  } catch (const std::runtime_error&) {
    leave_empty(*disk);
    throw;
  }
}

struct CloseArchive {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

}  // namespace

std::string restore(const std::string& archive, const std::string& directory, bool stops_links) {
  try {
    if (archive == "-") return restore_from(stdin, directory, stops_links);
    const std::unique_ptr<std::FILE, CloseArchive> input(std::fopen(archive.c_str(), "rbe"));
    if (!input)
      throw BackupError(std::string("the archive cannot be opened: ") + std::strerror(errno));
    return restore_from(input.get(), directory, stops_links);
  } catch (const std::runtime_error& error) {
    throw BackupError(
        fmt::format("cannot restore {} into {}: {}", archive, directory, error.what()));
  }
}

void refuse_incomplete_restore(const std::string& directory) {
  if (!has_incomplete_marker(directory)) return;
  throw BackupError("data directory " + directory +
                    ": a restore was interrupted or is still running, so the data is incomplete; "
                    "run `leveret --restore FILE` again");
}

}  // namespace leveret::backup
