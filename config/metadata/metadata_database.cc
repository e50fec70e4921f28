#include "config/metadata/metadata_database.h"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <sqlite3.h>
#include <utility>

#include "config/metadata/metadata_recovery.h"
#include "config/metadata/non_durable_rows.h"
#include "protocol/base/thread.h"

namespace leveret::config {
namespace {

// The mirror waits for a pause of this length, in which no client waits for the disk ...
constexpr std::chrono::milliseconds kMirrorPause{2};
// ... but is at most this far behind.
constexpr std::chrono::milliseconds kMirrorLag{50};
constexpr std::chrono::seconds kMirrorRetry{1};
// With this many changes behind, the mirror is no mirror any more.
constexpr std::size_t kUnmirroredMax = 100'000;
constexpr std::size_t kLargeChange = 2000;  // rows

std::unique_ptr<MetadataFile> open_copy(const MetadataOptions& options, const char* name,
                                        const Meta& meta) {
  const std::string path = (std::filesystem::path(options.directory) / name).string();
  try {
    return std::make_unique<MetadataFile>(path, meta, options.pages_max, *options.files);
  } catch (const sqlite::Error& error) {
    throw DatabaseError(path + ": cannot be opened: " + error.what());
  }
}

// A deletion, a policy, or new limits or the end of a pause for an existing queue.
bool may_free_space(const std::vector<Change>& changes, const Meta& meta) {
  return std::ranges::any_of(changes, [&meta](const Change& change) {
    return change.remove || change.kind == Kind::kPolicy || change.kind == Kind::kOperatorPolicy ||
           (change.kind == Kind::kQueue && store_id_in(change) < meta.next_store_id);
  });
}

void move_changes(std::vector<Change>& from, std::vector<Change>* to) {
  to->insert(to->end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

}  // namespace

MetadataDatabase::MetadataDatabase(const MetadataOptions& options)
    : directory_(options.directory), borrow_space_(options.borrow_space) {
  std::exception_ptr failure;
  const auto open = [&] {
    try {
      open_copies(options);
      failure = nullptr;
    } catch (const DatabaseError&) {
      failure = std::current_exception();
    }
    return failure == nullptr;
  };
  // A copy that a crash has left behind is written again, which a full disk must not prevent.
  if (!open() && borrow_space_) borrow_space_(open);
  if (failure) std::rethrow_exception(failure);
  stored_ = decode(primary_->rows(), &notices_);
}

void MetadataDatabase::open_copies(const MetadataOptions& options) {
  primary_.reset();
  const Recovered recovered = recover_copies(options.directory, options.migrations, *options.files);
  notices_.insert(notices_.end(), recovered.notices.begin(), recovered.notices.end());
  next_store_id_ = static_cast<std::uint64_t>(recovered.meta.next_store_id);
  primary_ = open_copy(options, kPrimaryFile, recovered.meta);
  mirror_ = open_copy(options, kMirrorFile, recovered.meta);
}

MetadataDatabase::~MetadataDatabase() {
  stop();
}

void MetadataDatabase::apply(MetadataFile& file, const std::vector<Change>& changes,
                             std::int64_t generation, bool may_borrow) {
  std::exception_ptr failure;
  const auto write = [&] {
    try {
      file.apply(changes, generation);
      failure = nullptr;
      return true;
    } catch (const sqlite::Error& error) {
      failure = std::current_exception();
      return error.code() != SQLITE_FULL;
    }
  };
  if (!write() && may_borrow && borrow_space_) {
    borrow_space_([&] {
      // After a checkpoint the log's space is used again, so many deletions need no more than one.
      file.try_checkpoint();
      return write();
    });
  }
  if (failure) std::rethrow_exception(failure);
}

void MetadataDatabase::commit(const std::vector<Change>& changes) {
  if (changes.empty()) return;
  try {
    apply(*primary_, changes, primary_->meta().generation + 1, /*may_borrow=*/true);
    apply(*mirror_, changes, primary_->meta().generation, /*may_borrow=*/true);
  } catch (const sqlite::Error& error) {
    throw DatabaseError("definitions cannot be stored in " + directory_ + ": " + error.what());
  }
}

void MetadataDatabase::start(OnFailure on_failure) {
  on_failure_ = std::move(on_failure);
  thread_ = start_thread("definitions", [this] { run(); });
}

void MetadataDatabase::submit(std::vector<Change> changes, Done done) {
  {
    const Lock lock(mutex_);
    items_.push_back({std::move(changes), std::move(done)});
  }
  wake_.notify_one();
}

void MetadataDatabase::resume() {
  submit({}, nullptr);
}

void MetadataDatabase::stop() {
  if (!thread_.joinable()) return;
  {
    const Lock lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void MetadataDatabase::run() {
  for (;;) {
    std::vector<Item> items = wait_for_items();
    const bool idle = items.empty();
    store(std::move(items));
    const auto now = Clock::now();
    if (!unmirrored_.empty() && (idle || now - unmirrored_since_ >= kMirrorLag) &&
        now >= unmirrored_since_) {
      write_mirror();
    }
    if (!idle) continue;
    const Lock lock(mutex_);
    if (stopping_ && items_.empty()) break;
  }
  if (!unmirrored_.empty()) write_mirror();
}

std::vector<MetadataDatabase::Item> MetadataDatabase::wait_for_items() {
  Lock lock(mutex_);
  const auto ready = [this]() LV_REQUIRES(mutex_) { return !items_.empty() || stopping_; };
  if (unmirrored_.empty()) {
    wake_.wait(lock.native(), ready);
  } else {
    wake_.wait_until(lock.native(), std::max(unmirrored_since_, Clock::now() + kMirrorPause),
                     ready);
  }
  return std::exchange(items_, {});
}

void MetadataDatabase::store(std::vector<Item> items) {
  const std::span<Item> all(items);
  for (std::size_t first = 0; first < all.size();) {
    std::size_t end = first;
    while (end < all.size() && all[end].done) ++end;
    store_together(all.subspan(first, end - first));
    if (end < all.size() && !failed_) refusal_.reset();
    first = end + 1;
  }
}

void MetadataDatabase::store_together(std::span<Item> items) {
  std::vector<Change> changes;
  for (Item& item : items) move_changes(item.changes, &changes);
  if (!refusal_ && !changes.empty()) {
    refusal_ = attempt(kPrimaryFile, [&] {
      const Meta& meta = primary_->meta();
      apply(*primary_, changes, meta.generation + 1, may_free_space(changes, meta));
    });
  }
  const auto report = [items, result = refusal_] {
    for (const Item& item : items) item.done(result);
  };
  if (refusal_ || changes.empty()) return report();
  // An import waits for its own mirror, or the next small change would have to.
  const bool is_large = changes.size() >= kLargeChange;
  if (!is_large) report();
  if (unmirrored_.empty()) unmirrored_since_ = Clock::now();
  move_changes(changes, &unmirrored_);
  attempt(kPrimaryFile, [this] { primary_->tidy(); });
  if (!is_large) return;
  if (Clock::now() >= unmirrored_since_) write_mirror();
  report();
}

void MetadataDatabase::write_mirror() {
  if (failed_) return;
  const auto error = attempt(kMirrorFile, [this] {
    // A start would have to write a mirror that is behind from its beginning.
    apply(*mirror_, unmirrored_, primary_->meta().generation, /*may_borrow=*/true);
    unmirrored_.clear();
    mirror_->tidy();
  });
  if (!error) return;
  unmirrored_since_ = Clock::now() + kMirrorRetry;
  if (unmirrored_.size() > kUnmirroredMax && !failed_) {
    failed_ = true;
    refusal_ = error;
    on_failure_(*error);
  }
}

template <typename Work>
std::optional<std::string> MetadataDatabase::attempt(const char* file, Work work) {
  try {
    work();
    return std::nullopt;
  } catch (const sqlite::Error& error) {
    const std::string text =
        (std::filesystem::path(directory_) / file).string() + ": " + error.what();
    const bool may_pass = error.code() == SQLITE_FULL || error.code() == SQLITE_NOMEM;
    if (!may_pass && !failed_) {
      failed_ = true;
      refusal_ = text;
      on_failure_(text);
    }
    return text;
  }
}

}  // namespace leveret::config
