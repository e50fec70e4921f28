#pragma once

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "config/metadata/database_files.h"
#include "protocol/base/clock.h"
#include "server/core/retained/retained_message.h"
#include "server/core/retained/retained_row.h"

namespace leveret::server::retained {

class RetainedFile;

struct Change {
  enum class Kind : std::uint8_t {
    kPut,
    kRefused,  // a put for a vhost that does not exist
    kRemoveVhost,
    kFlush,  // changes nothing
  };

  Kind kind = Kind::kPut;
  std::string vhost;
  MessageRow row = {};
  std::function<void(RetainResult)> done = {};
  RetainResult result = RetainResult::kStored;
};

// Does the work of RetainedStore's thread on the file. It logs errors and turns them into results.
// After an error it closes the file, and the next operation opens it again. One thread at a time.
class RetainedWriter {
 public:
  RetainedWriter(const std::string& directory, config::DatabaseFiles& files, const Clock& clock);
  ~RetainedWriter();

  // Returns whether the file exists, even if it cannot be opened. Throws NewerFormat.
  bool open_existing();
  void close();

  // Applies the changes in one transaction, and sets their results.
  void write(std::span<Change> changes, const RetainedAmount& limits);
  RetainedBatch find(const RetainedQuery& query);
  // Nothing: the file is not open.
  std::optional<RetainedUsage> usage() const;

  // Does one short step of background work if some is due. Returns whether usage() may differ.
  bool maintain(bool defers_checkpoints);
  std::chrono::milliseconds time_until_maintenance() const;

 private:
  RetainedFile& file();
  void apply(std::span<Change> changes, const RetainedAmount& limits);
  RetainResult handle_error(const char* action, const std::exception& error);

  const std::string path_;
  config::DatabaseFiles& files_;
  const Clock& clock_;
  std::unique_ptr<RetainedFile> file_;
  // Removals whose transaction has failed. Every later transaction begins with them.
  std::set<std::string> vhosts_to_remove_;
  MonotonicMs paused_until_ = 0;  // no background work before this time
};

}  // namespace leveret::server::retained
