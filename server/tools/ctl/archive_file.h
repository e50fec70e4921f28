#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace leveret::ctl {

// Where `leveretctl backup` writes. A file is written under a temporary name with mode 0600, and
// gets its name only with commit(). A failure, SIGINT, SIGTERM or SIGHUP removes the temporary
// file. The path "-" is standard output. A process has one at a time. All of it throws Failure.
class ArchiveFile {
 public:
  explicit ArchiveFile(std::string path);
  ~ArchiveFile();
  ArchiveFile(const ArchiveFile&) = delete;
  ArchiveFile& operator=(const ArchiveFile&) = delete;

  bool is_standard_output() const { return path_ == "-"; }
  void append(std::string_view bytes);
  // The file is durable when this returns.
  void commit();

 private:
  // Reports errno.
  [[noreturn]] void fail() const;

  const std::string path_;
  std::string temporary_;  // empty: there is none
  int descriptor_ = -1;
  std::uint64_t unsynced_bytes_ = 0;
};

}  // namespace leveret::ctl
