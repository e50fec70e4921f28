#include "server/core/retained/retained_row.h"

#include <array>
#include <cstddef>
#include <sqlite3.h>

#include "queue/store/records/crc32c.h"

namespace leveret::server::retained {
namespace {

namespace sqlite = config::sqlite;

constexpr int kFormatVersion = 1;

// The columns vhost, expires_at, size, qos, persistent, priority and expiration.
using RowNumbers = std::array<std::int64_t, 7>;
constexpr std::array kNumberColumns{0, 2, 3, 4, 5, 6, 7};
constexpr int kTopicColumn = 1;
constexpr int kChecksumColumn = 8;
constexpr int kImageColumn = 9;

std::int64_t checksum_of(const RowNumbers& numbers, std::string_view topic,
                         std::string_view image) {
  std::array<unsigned char, sizeof(RowNumbers)> bytes{};
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto number = static_cast<std::uint64_t>(numbers[i / 8]);
    bytes[i] = static_cast<unsigned char>(number >> (i % 8 * 8));
  }
  std::uint32_t crc = queue::store::crc32c(0, bytes.data(), bytes.size());
  crc = queue::store::crc32c(crc, topic.data(), topic.size());
  return queue::store::crc32c(crc, image.data(), image.size());
}

}  // namespace

bool has_tables(sqlite::Database& database) {
  const int version = std::stoi(database.ask("PRAGMA user_version"));
  if (version > kFormatVersion) {
    throw NewerFormat(std::string(kFileName) + " has format " + std::to_string(version) +
                      ", but this release reads only format " + std::to_string(kFormatVersion) +
                      "; use the release that wrote it, or a later one");
  }
  if (version == kFormatVersion) return true;
  if (database.ask("SELECT count(*) FROM sqlite_master") == "0") return false;
  throw sqlite::Error(SQLITE_CORRUPT, "the file has tables, but no format number");
}

void create_tables(sqlite::Database& database) {
  database.execute("BEGIN IMMEDIATE");
  database.execute(
      "CREATE TABLE vhosts (id INTEGER PRIMARY KEY, name BLOB, messages INTEGER, bytes INTEGER)");
  // The columns before the image can be read without its overflow pages.
  database.execute(
      "CREATE TABLE messages (id INTEGER PRIMARY KEY, vhost INTEGER, topic BLOB, "
      "expires_at INTEGER, size INTEGER, qos INTEGER, persistent INTEGER, priority INTEGER, "
      "expiration INTEGER, checksum INTEGER, image BLOB, change_number INTEGER)");
  database.execute("CREATE UNIQUE INDEX by_topic ON messages (vhost, topic)");
  database.execute("CREATE INDEX by_expiry ON messages (expires_at) WHERE expires_at > 0");
  database.execute("PRAGMA user_version = " + std::to_string(kFormatVersion));
  database.execute("COMMIT");
}

void ensure_change_column(sqlite::Database& database) {
  const std::string count = database.ask(
      "SELECT count(*) FROM pragma_table_info('messages') WHERE name = 'change_number'");
  if (count == "0") database.execute("ALTER TABLE messages ADD COLUMN change_number INTEGER");
}

std::int64_t MessageRow::size() const {
  return static_cast<std::int64_t>(topic.size() + message->properties().size() +
                                   message->body_size());
}

void bind_row(sqlite::Statement& statement, const MessageRow& row) {
  const queue::Message& message = *row.message;
  const RowNumbers numbers{
      row.vhost_id,       row.expires_at,         row.size(), row.qos, message.persistent() ? 1 : 0,
      message.priority(), message.expiration_ms()};
  for (std::size_t i = 0; i < numbers.size(); ++i)
    statement.bind(kNumberColumns[i] + 1, numbers[i]);
  statement.bind_blob(kTopicColumn + 1, row.topic);
  const std::string image = message.image();
  statement.bind(kChecksumColumn + 1, checksum_of(numbers, row.topic, image));
  statement.bind_blob(kImageColumn + 1, image);
}

std::optional<MessageRow> read_row(const sqlite::Statement& statement) {
  for (const int column : {kTopicColumn, kImageColumn}) {
    if (statement.type(column) != sqlite::Statement::Type::kBlob) return std::nullopt;
  }
  RowNumbers numbers{};
  for (std::size_t i = 0; i < numbers.size(); ++i)
    numbers[i] = statement.integer(kNumberColumns[i]);
  const std::string_view topic = statement.bytes(kTopicColumn);
  const std::string_view image = statement.bytes(kImageColumn);
  if (checksum_of(numbers, topic, image) != statement.integer(kChecksumColumn)) return std::nullopt;
  const auto [vhost_id, expires_at, size, qos, persistent, priority, expiration_ms] = numbers;
  MessageRow row{
      vhost_id, std::string(topic), expires_at, static_cast<std::uint8_t>(qos),
      queue::Message::restore(image, persistent != 0, static_cast<std::uint8_t>(priority),
                              expiration_ms, std::hash<std::string_view>()(topic))};
  if (!row.message) return std::nullopt;
  return row;
}

}  // namespace leveret::server::retained
