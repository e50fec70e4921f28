#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "config/metadata/database_files.h"
#include "server/core/retained/retained_message.h"
#include "server/core/retained/retained_row.h"

namespace leveret::server::retained {

// The open database of retained messages. One thread at a time uses it, and every function may
// wait for the disk. Times are milliseconds since 1970.
//
// All functions throw config::sqlite::Error. After an error the object must be destroyed, which
// rolls an open transaction back.
class RetainedFile {
 public:
  // Creates the file if it is missing. Also throws config::DatabaseError and NewerFormat.
  RetainedFile(const std::string& path, config::DatabaseFiles& files);
  ~RetainedFile();

  void begin();
  // Stores the message, or deletes the topic if the message is null or has an empty body. Ignores
  // row.vhost_id. Returns false if the vhost would grow past `limits`, in which 0 means no limit.
  bool put(std::string_view vhost, MessageRow row, const RetainedAmount& limits, std::int64_t now);
  // Takes constant time. clean_up() deletes the rows later.
  void remove_vhost(std::string_view name);
  // The changes are on stable storage when it returns.
  void commit();

  // Leaves out damaged rows, and logs them.
  RetainedBatch find(const RetainedQuery& query, std::int64_t now);
  // Of the vhosts that have messages. Expired messages count until they are deleted.
  RetainedUsage usage() const;

  // When clean_up() has work: 0 for at once, and INT64_MAX for never.
  std::int64_t clean_up_at() const;
  // One short transaction that deletes expired messages and those of removed vhosts, and returns
  // unused pages to the file system.
  void clean_up(std::int64_t now);
  // Copies the write-ahead log into the database file if it has more than `pages_max` pages.
  void limit_log(int pages_max);

 private:
  struct Statements;
  struct Existing {
    std::int64_t id = 0;
    std::int64_t size = 0;
  };

  void load_vhosts();
  std::int64_t add_vhost(std::string_view name);
  std::optional<Existing> look_up(std::int64_t vhost_id, std::string_view topic);
  void erase(std::int64_t vhost_id, const Existing& row);
  void count(std::int64_t vhost_id, std::int64_t messages, std::int64_t bytes);
  // Runs a DELETE that returns the vhost and size of each row. Returns the number of rows.
  std::int64_t delete_rows(config::sqlite::Statement& statement, std::int64_t parameter);
  void delete_expired(std::int64_t now);
  void read_next_expiry();
  // Returns false if the row is expired or damaged. Adds its size to `bytes`.
  bool add_match(std::int64_t id, std::int64_t now, RetainedBatch* batch, std::uint64_t* bytes);

  config::sqlite::Database database_;
  std::unique_ptr<Statements> sql_;
  std::map<std::string, std::int64_t, std::less<>> vhost_ids_;
  std::map<std::int64_t, RetainedAmount> amounts_;  // by vhost id
  std::set<std::int64_t> changed_vhosts_;           // in this transaction
  std::set<std::int64_t> removed_vhosts_;           // whose rows are still there
  std::int64_t next_expiry_ = INT64_MAX;            // no message expires earlier
  bool wants_shrinking_ = false;
};

}  // namespace leveret::server::retained
