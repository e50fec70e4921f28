#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "server/ha/backup/snapshot.h"

// The format of a backup archive. README.md in this folder describes it.

namespace leveret::backup {

inline constexpr std::uint32_t kArchiveVersion = 1;
// A data record holds at most this many bytes of its file.
inline constexpr std::uint64_t kArchiveDataMax = 1U << 20;

enum class RecordType : std::uint32_t { kHeader = 1, kFile = 2, kData = 3, kEnd = 4 };

// Encodes an archive piece by piece. It does not check the order of the calls.
class ArchiveWriter {
 public:
  // `created_ms`: milliseconds since 1970.
  explicit ArchiveWriter(std::int64_t created_ms);

  void begin_file(std::string_view name, std::uint64_t size);
  // The next bytes of that file, kArchiveDataMax at most. Pages of zeros are left out.
  void add_data(std::string_view bytes);
  void finish();
  // The payload is `head` and `rest` together.
  void add_record(RecordType type, std::string_view head, std::string_view rest = {});

  // Bytes that take() would return.
  std::uint64_t pending() const { return output_.size(); }
  std::string take() { return std::exchange(output_, {}); }

 private:
  std::string output_;
  std::uint32_t checksum_ = 0;
  std::uint64_t offset_ = 0;
};

// Checks an archive as its bytes arrive, and keeps no more than one record. It takes any bytes,
// throws BackupError for invalid ones, and must not be used after that.
class ArchiveReader {
 public:
  // Both may be null. They get only what has passed its checksum.
  struct Callbacks {
    // is_data_file() holds for the name, and names ascend.
    std::function<void(const std::string& name, std::uint64_t size)> file;
    // The bytes lie within that file, after those of the previous call.
    std::function<void(std::uint64_t offset, std::string_view bytes)> data;
  };

  explicit ArchiveReader(Callbacks callbacks = {}) : callbacks_(std::move(callbacks)) {}

  void feed(std::string_view bytes);
  // The input has ended. Throws unless the archive is complete.
  void finish() const;

  bool is_complete() const { return is_complete_; }
  std::int64_t created_ms() const { return created_ms_; }
  std::uint64_t files() const { return files_; }
  std::uint64_t bytes() const { return position_; }  // the archive bytes checked so far

 private:
  // These return how many bytes they have used; 0: more are needed.
  std::size_t read_preamble(std::string_view bytes);
  std::size_t read_record(std::string_view bytes);
  void take(RecordType type, std::string_view payload);
  void take_header(std::string_view payload);
  void take_file(std::string_view payload);
  void take_data(std::string_view payload);
  void require(bool condition, const char* otherwise) const;

  const Callbacks callbacks_;
  std::string buffer_;
  std::uint64_t position_ = 0;
  std::uint32_t checksum_ = 0;
  bool has_header_ = false;
  bool is_complete_ = false;
  std::int64_t created_ms_ = 0;
  std::uint64_t files_ = 0;
  // These describe the current file.
  std::string name_;
  std::uint64_t size_ = 0;
  std::uint64_t data_end_ = 0;
};

}  // namespace leveret::backup
