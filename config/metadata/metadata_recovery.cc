#include "config/metadata/metadata_recovery.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <limits>
#include <optional>
#include <system_error>
#include <utility>

#include "config/metadata/metadata_salvage.h"

namespace leveret::config {
namespace {

// Ids of queues that were deleted may have been given out above the highest that is left: after the
// loss of the counter this many are passed over.
constexpr std::int64_t kStoreIdMargin = 1'000'000;

struct Copy {
  std::string name;
  std::string path;
  Inspection found;
  // The newest generation that is to be seen anywhere in the file and its log.
  std::int64_t seen = 0;
};

std::uintmax_t log_size(const std::string& path) {
  std::error_code ignored;
  const std::uintmax_t size = std::filesystem::file_size(path + "-wal", ignored);
  return ignored ? 0 : size;
}

// SQLite reports a failed read as corruption.
void require_readable(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) return;
  if (std::ifstream(path, std::ios::binary).ignore(std::numeric_limits<std::streamsize>::max()))
    return;
  throw DatabaseError(path +
                      ": cannot be read; check the disk and start again, or give up the "
                      "unreadable data with `leveret --repair`");
}

class Recovery {
 public:
  Recovery(const std::string& directory, std::span<const Migration> migrations,
           DatabaseFiles& files)
      : files_(files),
        directory_(directory),
        migrations_(migrations),
        version_(1 + static_cast<std::int64_t>(migrations.size())),
        copies_{inspect(kPrimaryFile), inspect(kMirrorFile), inspect(kSalvagedFile)} {}

  CopiesCheck check() {
    const Copy* best = choose();
    CopiesCheck result;
    for (const Copy& copy : {copies_[0], copies_[1]}) {
      if (!any_exists()) break;
      if (!copy.found.exists) {
        result.problems.push_back({copy.name, "the file is missing"});
      } else if (!copy.found.sound()) {
        result.problems.push_back({copy.name, copy.found.damage});
      } else if (best != nullptr && copy.name == kPrimaryFile && differs(copy, *best) &&
                 copy.found.meta.version == version_) {
        result.problems.push_back({copy.name, "older than " + best->name});
      }
    }
    if (result_.meta.version < version_) migrate();
    std::vector<std::string> invalid_rows;  // a start reports them
    result.definitions = decode(chosen_rows(), &invalid_rows);
    return result;
  }

  Recovered run(bool is_repair) {
    if (!is_repair && newest_sound() == nullptr) {
      for (const Copy& copy : copies_) {
        require_readable(copy.path);
        require_readable(copy.path + "-wal");
      }
    }
    const Copy* best = choose();
    const bool old_version = result_.meta.version < version_;
    if (old_version) migrate();
    if (best == nullptr || old_version) {
      // From here on it is the newest sound copy, until both others are written.
      if (any_exists()) write(kSalvagedFile);
      best = nullptr;
    }
    restore(copies_[0], best);
    restore(copies_[1], best);
    files_.remove(path_of(kSalvagedFile));
    files_.remove(path_of(kSalvagedFile) + "-wal");
    return std::move(result_);
  }

 private:
  // The copy whose contents count; null: they were put together from all that is left.
  const Copy* choose() {
    for (const Copy& copy : copies_) check_version(copy, copy.found.meta);
    const Copy* best = newest_sound();
    if (best != nullptr && lost_transactions(*best)) {
      for (Copy& copy : copies_) {
        if (copy.found.sound()) copy.found.damage = "transactions are missing from its log";
      }
      best = nullptr;
    }
    if (best != nullptr) {
      result_.meta = best->found.meta;
      if (result_.meta.version < version_) {
        contents_ = read_contents(best->path, files_);
      } else {
        source_ = best;
      }
    } else if (!any_exists()) {
      result_.meta.version = version_;
      result_.meta.generation = 1;
    } else {
      salvage_all();
    }
    return best;
  }

  RowSource chosen_rows() const {
    return source_ != nullptr ? rows_in_file(source_->path, files_) : rows_in(contents_);
  }

  static bool differs(const Copy& copy, const Copy& best) {
    return !(copy.found.meta == best.found.meta && copy.found.digest == best.found.digest);
  }

  std::string path_of(const std::string& name) const {
    return (std::filesystem::path(directory_) / name).string();
  }

  Copy inspect(const char* name) const {
    Copy copy{name, path_of(name), {}, 0};
    copy.found = inspect_file(copy.path, version_, files_);
    copy.seen = copy.found.meta.generation;
    if (copy.found.sound() && log_size(copy.path) > 0) {
      copy.seen = std::max(copy.seen, newest_generation_in_log(copy.path));
    }
    return copy;
  }

  // SQLite drops what follows a bad place in the log, as it must for the transaction that a crash
  // interrupts: in the primary, the one after the last. The mirror is written after the primary is
  // durable, so nothing in it is newer.
  bool lost_transactions(const Copy& best) const {
    const std::int64_t generation = best.found.meta.generation;
    return copies_[0].seen > generation + 1 || copies_[1].seen > generation;
  }

  void check_version(const Copy& copy, const Meta& meta) const {
    if (meta.version <= version_) return;
    throw DatabaseError(
        copy.path + ": has version " + std::to_string(meta.version) +
        " of the format, written by a later Leveret; this one reads versions up to " +
        std::to_string(version_));
  }

  bool any_exists() const {
    return std::any_of(copies_.begin(), copies_.end(),
                       [](const Copy& copy) { return copy.found.exists; });
  }

  const Copy* newest_sound() const {
    const Copy* best = nullptr;
    for (const Copy& copy : copies_) {
      if (!copy.found.sound()) continue;
      if (best == nullptr || copy.found.meta.generation > best->found.meta.generation) best = &copy;
    }
    return best;
  }

  // Joins the good rows of all copies; the newer copy wins where two differ.
  void salvage_all() {
    std::vector<std::pair<const Copy*, Salvaged>> found;
    for (const Copy& copy : copies_) {
      if (!copy.found.exists) continue;
      found.emplace_back(&copy, salvage_file(copy.path));
      check_version(copy, found.back().second.meta);
    }
    std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) {
      return a.second.meta.generation > b.second.meta.generation;
    });
    const Meta newest = found.front().second.meta;
    std::int64_t kept = 0;
    for (auto& [copy, salvaged] : found) {
      result_.meta.next_store_id =
          std::max(result_.meta.next_store_id, salvaged.meta.next_store_id);
      for (auto& [table, rows] : salvaged.contents) {
        auto& joined = contents_[table];
        const std::size_t before = joined.size();
        joined.merge(rows);
        kept += static_cast<std::int64_t>(joined.size() - before);
      }
    }
    // The copies may be of different versions, and the row that says which may be lost.
    for (const Migration& step : known_migrations()) step(&contents_);
    result_.meta.version = newest.version == 0 ? version_ : newest.version;
    result_.meta.generation = newest.generation + 1;
    raise_next_store_id(newest.version == 0);
    report_salvage(newest, kept);
  }

  void raise_next_store_id(bool counter_lost) {
    std::int64_t highest = 0;
    for (const auto& [key, row] : contents_[table_of(Kind::kQueue).name]) {
      highest = std::max(highest, store_id_of(row));
    }
    if (counter_lost) highest += kStoreIdMargin;
    result_.meta.next_store_id = std::max(result_.meta.next_store_id, highest + 1);
  }

  void report_salvage(const Meta& newest, std::int64_t kept) {
    std::string text = "no valid copy of the definitions is left in " + directory_ + "; " +
                       std::to_string(kept) + " rows were salvaged";
    if (newest.version == 0) {
      text += ", and an unknown number are lost";
    } else if (newest.rows > kept) {
      text += " and " + std::to_string(newest.rows - kept) + " of " + std::to_string(newest.rows) +
              " are lost";
    } else {
      text += " and none is lost";
    }
    std::string tables;
    for (const auto& [table, rows] : contents_) {
      if (rows.empty()) continue;
      tables += (tables.empty() ? ": " : ", ") + table + " " + std::to_string(rows.size());
    }
    result_.notices.push_back(text + tables);
  }

  void migrate() {
    const std::int64_t from = result_.meta.version;
    while (result_.meta.version < version_) {
      migrations_[static_cast<std::size_t>(result_.meta.version) - 1](&contents_);
      ++result_.meta.version;
    }
    std::erase_if(contents_, [](const auto& table) { return find_table(table.first) == nullptr; });
    ++result_.meta.generation;
    result_.notices.push_back(std::string(kMigrationNotice) + std::to_string(from) +
                              " of the format to " + std::to_string(version_));
  }

  // Writes the copy anew unless it is as `best`, which is null if no copy is as it should be.
  void restore(const Copy& copy, const Copy* best) {
    const Inspection& found = copy.found;
    if (best != nullptr && found.sound() && !differs(copy, *best)) return;
    if (!found.exists) {
      if (any_exists()) result_.notices.push_back(copy.path + ": missing, recreated");
    } else if (!found.sound()) {
      const std::string aside = set_aside(copy, "damaged");
      std::string text = copy.path + ": damaged (" + found.damage + "), renamed to " + aside;
      if (best != nullptr) text += ", restored from " + best->name + " without loss";
      result_.notices.push_back(text);
    } else if (found.meta.version < version_) {
      set_aside(copy, "version-" + std::to_string(found.meta.version));
    } else if (best != nullptr && copy.name == kPrimaryFile) {
      // The mirror is written after the primary, and never is ahead of it.
      const std::string aside = set_aside(copy, "damaged");
      result_.notices.push_back(copy.path + ": older than " + best->name + " (transaction " +
                                std::to_string(found.meta.generation) + ", not " +
                                std::to_string(best->found.meta.generation) + "), renamed to " +
                                aside + ", restored without loss");
    }
    write(copy.name);
  }

  void write(const std::string& name) {
    if (source_ == nullptr) count_rows(contents_, &result_.meta);
    try {
      write_file(path_of(name), result_.meta, chosen_rows(), files_);
    } catch (const sqlite::Error& error) {
      throw DatabaseError(path_of(name) + ": cannot be written: " + error.what());
    }
  }

  // Renames the file and its log; returns the new name.
  std::string set_aside(const Copy& copy, const std::string& why) {
    std::string aside;
    for (int number = 1;; ++number) {
      aside = copy.path + "." + why + "-" + std::to_string(number);
      std::error_code ignored;
      if (!std::filesystem::exists(aside, ignored)) break;
    }
    files_.rename(copy.path, aside);
    if (log_size(copy.path) > 0) files_.rename(copy.path + "-wal", aside + "-wal");
    return std::filesystem::path(aside).filename().string();
  }

  DatabaseFiles& files_;
  const std::string directory_;
  const std::span<const Migration> migrations_;
  const std::int64_t version_;
  std::array<Copy, 3> copies_;
  // The rows stay in the file of `source_`. Only a salvage or a migration has them in `contents_`,
  // and then `source_` is null.
  const Copy* source_ = nullptr;
  Contents contents_;
  Recovered result_;
};

}  // namespace

Recovered recover_copies(const std::string& directory, std::span<const Migration> migrations,
                         DatabaseFiles& files, bool is_repair) {
  return Recovery(directory, migrations, files).run(is_repair);
}

CopiesCheck check_copies(const std::string& directory, std::span<const Migration> migrations) {
  return Recovery(directory, migrations, DatabaseFiles::direct()).check();
}

}  // namespace leveret::config
