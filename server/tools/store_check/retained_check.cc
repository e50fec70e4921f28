#include "server/tools/store_check/retained_check.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <functional>
#include <map>
#include <utility>

#include "server/core/retained/retained_file.h"
#include "server/core/retained/will_vhost.h"

namespace leveret::server {
namespace retained {
namespace {

using RowVisitor = std::function<void(const std::string& vhost, const MessageRow&)>;

// Reads a copy of the file as far as it is intact, and notes what is not.
class CopyReader {
 public:
  CopyReader(const std::string& directory, RetainedCheck& result) : result_(result) {
    copy_with_log(directory, temporary_.path(), kFileName, &result_);
  }

  void read(const RowVisitor& visit) {
    const std::filesystem::path path = temporary_.path() / kFileName;
    if (!std::filesystem::exists(path)) {
      if (result_.files > 0) note("the file is missing or unreadable, but its log exists");
      return;
    }
    try {
      config::sqlite::Database database(path.string());
      if (!has_tables(database)) return;
      read_vhosts(database);
      read_messages(database, visit);
      if (result_.usage != recorded_) note("the totals of the vhosts differ from their messages");
      const std::string integrity = database.ask("PRAGMA integrity_check(1)");
      if (integrity != "ok") note(integrity);
    } catch (const config::sqlite::Error& error) {
      note(error.what());
    } catch (const NewerFormat& error) {
      result_.refusal = error.what();
    }
  }

 private:
  void note(const std::string& what) { result_.damages.push_back({kFileName, 0, 0, what}); }

  void read_vhosts(config::sqlite::Database& database) {
    auto rows = database.prepare("SELECT id, name, messages, bytes FROM vhosts WHERE name NOTNULL");
    while (rows.step()) {
      const std::string& name = vhosts_[rows.integer(0)] = rows.bytes(1);
      const RetainedAmount amount{static_cast<std::uint64_t>(rows.integer(2)),
                                  static_cast<std::uint64_t>(rows.integer(3))};
      if (amount != RetainedAmount()) recorded_[name] = amount;
    }
  }

  // After a damaged page it tries the following row ids, at first one by one and then in steps
  // that double, until it finds a page that can be read.
  void read_messages(config::sqlite::Database& database, const RowVisitor& visit) {
    constexpr int kSingleSteps = 4096;
    constexpr int kDoublings = 48;
    auto rows = database.prepare(std::string("SELECT ") + kRowColumns +
                                 ", id FROM messages WHERE id > ? ORDER BY id");
    std::int64_t after = 0;
    std::uint64_t damaged_rows = 0;
    for (int failures = 0; failures < kSingleSteps + kDoublings && after < INT64_MAX / 2;) {
      rows.bind(1, after);
      const Outcome outcome = read_next(rows);
      if (outcome == Outcome::kEnd) break;
      if (outcome == Outcome::kUnreadable) {
        if (failures == 0) note("the rows after number " + std::to_string(after) + " are damaged");
        after += std::int64_t{1} << std::max(0, failures++ - kSingleSteps);
        continue;
      }
      failures = 0;
      // A damaged id must not lead back to rows that were read already.
      after = std::max(after + 1, rows.integer(rows.column_count() - 1));
      const std::optional<MessageRow> row = read_row(rows);
      rows.reset();
      if (row) {
        add(*row, visit);
      } else {
        ++damaged_rows;
      }
    }
    if (damaged_rows > 0) note(std::to_string(damaged_rows) + " messages have a wrong checksum");
  }

  enum class Outcome : std::uint8_t { kRow, kEnd, kUnreadable };
  static Outcome read_next(config::sqlite::Statement& rows) {
    try {
      return rows.step() ? Outcome::kRow : Outcome::kEnd;
    } catch (const config::sqlite::Error&) {
      return Outcome::kUnreadable;
    }
  }

  void add(const MessageRow& row, const RowVisitor& visit) {
    // The rows of a deleted vhost stay until the broker has cleaned them up.
    const auto vhost = vhosts_.find(row.vhost_id);
    if (vhost == vhosts_.end()) return;
    RetainedAmount& amount = result_.usage[vhost->second];
    ++amount.messages;
    amount.bytes += static_cast<std::uint64_t>(row.size());
    visit(vhost->second, row);
  }

  const CheckDirectory temporary_;
  RetainedCheck& result_;
  std::map<std::int64_t, std::string> vhosts_;
  RetainedUsage recorded_;
};

// Returns the number of messages.
std::uint64_t write_intact_messages(const std::string& directory, const std::string& path) {
  constexpr std::uint64_t kRowsPerTransaction = 10'000;
  RetainedFile file(path, config::DatabaseFiles::direct());
  RetainedCheck found;
  std::uint64_t messages = 0;
  file.begin();
  CopyReader(directory, found).read([&](const std::string& vhost, const MessageRow& row) {
    try {
      file.put(vhost, row, {}, 0);
      if (vhost == will_vhost() || ++messages % kRowsPerTransaction != 0) return;
      file.commit();
      file.limit_log(0);
      file.begin();
    } catch (const config::sqlite::Error& error) {
      // The reader would take this for damage of the old file.
      throw std::runtime_error("cannot write " + path + ": " + error.what());
    }
  });
  file.commit();
  file.limit_log(0);
  return messages;
}

}  // namespace
}  // namespace retained

RetainedCheck check_retained(const std::string& directory) {
  RetainedCheck result;
  retained::CopyReader(directory, result).read([](const auto&, const auto&) {});
  result.usage.erase(will_vhost());
  return result;
}

std::string repair_retained(const std::string& directory) {
  config::DatabaseFiles& files = config::DatabaseFiles::direct();
  const std::string path = (std::filesystem::path(directory) / retained::kFileName).string();
  const std::string fresh = path + ".new";
  for (const char* suffix : {"", kLogSuffix, "-journal"}) files.remove(fresh + suffix);
  const std::uint64_t messages = retained::write_intact_messages(directory, fresh);
  const std::string aside = path + ".damaged-" + std::to_string(std::time(nullptr));
  files.rename(path + kLogSuffix, aside + kLogSuffix);
  files.rename(path, aside);
  files.rename(fresh, path);
  files.sync(directory);
  return std::string(retained::kFileName) + " was written again with " + std::to_string(messages) +
         " intact retained messages";
}

}  // namespace leveret::server
