#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "config/metadata/sqlite.h"
#include "queue/message/message.h"

// The tables of retained.db, which README.md describes. Errors of SQLite are thrown as
// config::sqlite::Error.
namespace leveret::server::retained {

inline constexpr const char* kFileName = "retained.db";

// A later release has written the file.
class NewerFormat : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Returns false if the database has no tables yet. Throws NewerFormat.
bool has_tables(config::sqlite::Database& database);
void create_tables(config::sqlite::Database& database);
// Adds the optional column change_number if it is missing.
void ensure_change_column(config::sqlite::Database& database);

struct MessageRow {
  // What the message counts toward mqtt.retained_max_bytes.
  std::int64_t size() const;

  std::int64_t vhost_id = 0;
  std::string topic;
  std::int64_t expires_at = 0;  // milliseconds since 1970; 0: never
  std::uint8_t qos = 0;
  queue::MessageRef message;
  std::uint64_t change = 0;  // not among kRowColumns
  std::string alias = {};    // not stored; see RetainedMessages::put()
};

// The columns that the next two functions use, in their order.
inline constexpr const char* kRowColumns =
    "vhost, topic, expires_at, size, qos, persistent, priority, expiration, checksum, image";
// Binds the parameters 1 to 10.
void bind_row(config::sqlite::Statement& statement, const MessageRow& row);
// Reads the columns 0 to 9. Returns nothing if the row does not match its checksum.
std::optional<MessageRow> read_row(const config::sqlite::Statement& statement);

}  // namespace leveret::server::retained
