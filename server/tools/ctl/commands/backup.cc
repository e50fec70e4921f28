#include <algorithm>
#include <atomic>
#include <cstdint>
#include <fmt/format.h>

#include "server/ha/backup/archive.h"
#include "server/tools/ctl/archive_file.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// The broker ends a download by itself after the idle timeout, so a failure here does no harm.
void end_download(const Invocation& call, const std::string& path) {
  try {
    call.send("DELETE", path);
  } catch (const Failure&) {
  }
}

std::string download_part(const Invocation& call, const std::string& path) {
  try {
    return call.ask("GET", path).body;
  } catch (const Failure& failure) {
    throw Failure(failure.code,
                  fmt::format("the backup was interrupted; run it again: {}", failure.what()));
  }
}

// Every byte is checked before it is written, so a complete file is a valid archive.
void download_archive(const Invocation& call, backup::ArchiveReader& reader, ArchiveFile& file) {
  const std::int64_t idle_seconds = std::clamp<std::int64_t>(call.timeout().count(), 1, 3600);
  const std::string request =
      server::json_object([&](JsonWriter& out) { out.field("idle_timeout", idle_seconds); });
  const std::string id = JsonFields::parse(call.ask("POST", "backups", request).body).text("id");
  const std::string path = "backups/" + percent_encode(id);
  try {
    std::atomic<std::uint64_t> written{0};
    const ProgressLine progress(call, "Writing the backup",
                                [&] { return fmt::format("{} MiB", written >> 20); });
    for (std::uint64_t part = 0; !reader.is_complete(); ++part) {
      const std::string bytes = download_part(call, fmt::format("{}/{}", path, part));
      if (bytes.empty()) reader.finish();
      reader.feed(bytes);
      file.append(bytes);
      written += bytes.size();
    }
  } catch (const std::exception&) {
    end_download(call, path);
    throw;
  }
  end_download(call, path);
}

}  // namespace

void take_backup(const Invocation& call) {
  ArchiveFile file(call.words[1]);
  backup::ArchiveReader reader;
  download_archive(call, reader, file);
  file.commit();
  if (file.is_standard_output()) return;
  if (call.wants_json()) {
    print_out("{}\n", server::json_object([&](JsonWriter& out) {
                out.field("result", "ok").field("file", call.words[1]);
                out.field("bytes", reader.bytes());
              }));
  } else if (call.is_verbose()) {
    print_out("Wrote the backup to {} ({} bytes).\n", call.words[1], reader.bytes());
  }
}

}  // namespace leveret::ctl
