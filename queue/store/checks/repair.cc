#include "queue/store/checks/repair.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/store/checks/file_check.h"
#include "queue/store/checks/page_checks.h"
#include "queue/store/checks/salvage.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/recovery/recovery.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {
namespace {

constexpr std::uint64_t kRepairWriteBytes = 1024 * 1024;
// Pages of a damaged segment that are in memory at once.
constexpr std::uint64_t kPagesBytes = 64 * 1024 * 1024;
constexpr std::size_t kRepairBlock = 4096;

// What the queue has in pages; its other messages go to the journal.
struct RepairedQueue {
  std::uint64_t last_seq = 0;
  std::uint64_t delivered_up_to = 0;
  std::vector<Page> pages;
};

// A message of the old journal with all queues that hold it.
struct JournalMessage {
  MessageRef message;
  std::int64_t published_wall_ms = 0;
  std::vector<MessageTarget> targets;
};

class Repair {
 public:
  Repair(Disk& disk, Disk& damaged, const Verification& found,
         const std::function<std::uint64_t()>& random, const Progress& progress)
      : disk_(disk),
        damaged_(damaged),
        found_(found),
        random_(random),
        progress_(progress),
        damaged_files_(found.damaged_files()),
        segments_(disk, random) {}

  DiskFailure run();

 private:
  DiskFailure copy_stretches();
  DiskFailure copy_stretch(const std::string& name, const Damage& damage, File& from);
  DiskFailure read();
  DiskFailure move_pages();
  DiskFailure write_pages(std::vector<Page*>* pages, const std::vector<StoreId>& queues);
  void look_for_lost();
  DiskFailure write_journal();
  DiskFailure append(RecordBatch* batch);
  DiskFailure note_saved();
  DiskFailure read_back() const;
  DiskFailure save();
  DiskFailure set_aside();
  // Whether the page needs a file that is damaged or missing, or a journal file.
  bool must_move(const PageLocation& where);
  // A repair gives up unreadable data only in files that have failed the check before it too.
  bool is_new(const DiskFailure& error) const {
    return error && (error->shut_out() || !damaged_files_.contains(error->file));
  }
  void report(std::uint64_t bytes) {
    done_ += bytes;
    if (progress_) progress_(std::min(done_, total_), total_);
  }

  Disk& disk_;
  Disk& damaged_;
  const Verification& found_;
  const std::function<std::uint64_t()>& random_;
  const Progress& progress_;
  const std::set<std::string> damaged_files_;
  Segments segments_;
  std::vector<FileName> files_;
  SavedState state_;
  std::map<StoreId, RepairedQueue> queues_;
  std::vector<JournalMessage> journal_;
  struct NewJournal {
    FileName name{};
    std::unique_ptr<File> file;
    std::uint64_t end = 0;
  } new_journal_;
  std::set<QueueSeq> lost_;  // messages of pages that cannot be read
  std::uint64_t done_ = 0;
  std::uint64_t total_ = 0;
};

DiskFailure Repair::copy_stretch(const std::string& name, const Damage& damage, File& from) {
  // An earlier attempt may have left it half written.
  if (auto error = damaged_.remove(name); error && error->code != ENOENT) return error;
  auto to = damaged_.open(name, Disk::OpenMode::kCreate);
  if (!to) return to.error();
  std::vector<char> block(kRepairBlock);
  for (std::uint64_t at = 0; at < damage.bytes; at += block.size()) {
    const std::uint64_t offset = damage.offset + at;
    block.resize(std::min<std::uint64_t>(kRepairBlock, damage.bytes - at));
    std::fill(block.begin(), block.end(), '\0');  // stands for what the disk does not give
    static_cast<void>(from.read_at(offset, block));
    const iovec part{block.data(), block.size()};
    if (auto error = (*to)->write_at(at, {&part, 1})) return error;
  }
  return (*to)->sync();
}

DiskFailure Repair::copy_stretches() {
  // Files of the state are removed with the next one; the others are renamed.
  for (const std::string& text : damaged_files_) {
    const auto name = FileName::parse(text);
    if (!name || name->kind != FileKind::kState) continue;
    const auto from = disk_.open(text, Disk::OpenMode::kRead);
    if (!from) continue;
    const auto size = (*from)->size();
    if (!size) continue;
    if (auto error = copy_stretch(set_aside_name(text), {text, 0, *size, ""}, **from)) return error;
  }
  for (const Damage& damage : found_.damages) {
    if (damage.bytes == 0) continue;
    const auto from = disk_.open(damage.file, Disk::OpenMode::kRead);
    if (!from) continue;
    const std::string name = damage.file + "-" + std::to_string(damage.offset) + ".bin";
    if (auto error = copy_stretch(name, damage, **from)) return error;
  }
  return damaged_.sync_directory();
}

DiskFailure Repair::read() {
  const auto names = disk_.list();
  if (!names) return names.error();
  for (const std::string& text : *names) {
    if (const auto name = FileName::parse(text)) files_.push_back(*name);
  }
  RecoveryOptions options;
  options.clean_up = false;
  options.read_interleaved = false;
  auto recovered = recover(disk_, segments_, options);
  if (!recovered) return recovered.error();
  const LoadedState loaded = load_state(disk_, files_, [](const Damage&) {});
  if (loaded.read_error) recovered->read_errors.push_back(*loaded.read_error);
  for (const DiskError& error : recovered->read_errors) {
    if (is_new(error)) return error;
  }
  state_.number = loaded.newest + 1;
  state_.journal_first = recovered->next_journal_file;
  state_.format = recovered->journal_format;
  state_.clock = recovered->clock;

  boost::unordered_flat_map<const Message*, std::size_t> index;
  for (auto& [id, queue] : recovered->queues) {
    for (const Entry& entry : queue.entries) {
      const auto [at, fresh] = index.try_emplace(entry.message.get(), journal_.size());
      if (fresh) journal_.push_back({entry.message, entry.published_at, {}});
      journal_[at->second].targets.push_back({{id, entry.seq.value}, entry.delivery_count});
      if (fresh) total_ += entry.message->image_size();
    }
    queues_[id] = {queue.last_seq, queue.delivered_up_to, std::move(queue.pages)};
  }
  for (auto& [id, queue] : salvage_pages(disk_, files_, loaded)) {
    RepairedQueue& repaired = queues_[id];
    repaired.last_seq = std::max(repaired.last_seq, queue.last_seq);
    for (Page& page : queue.pages) {
      segments_.adopt_page(page.location);
      repaired.pages.push_back(std::move(page));
    }
  }
  const bool marks_lost =
      std::any_of(damaged_files_.begin(), damaged_files_.end(), [](const std::string& text) {
        const auto name = FileName::parse(text);
        return !name || name->kind != FileKind::kSegment;
      });
  for (auto& [id, queue] : queues_) {
    // Rather one flag too many.
    if (marks_lost) queue.delivered_up_to = std::max(queue.delivered_up_to, queue.last_seq);
    for (const Page& page : queue.pages) {
      if (must_move(page.location)) total_ += page.location.bytes;
    }
  }
  return std::nullopt;
}

bool Repair::must_move(const PageLocation& where) {
  bool found = false;
  where.for_each_part([&](std::uint32_t segment, std::uint64_t) {
    const auto name = segments_.name_of(segment);
    found |= !name || name->kind == FileKind::kJournal || damaged_files_.contains(name->text());
  });
  return found;
}

// REQUIRES: as many queues as pages.
DiskFailure Repair::write_pages(std::vector<Page*>* pages, const std::vector<StoreId>& queues) {
  std::vector<PageWrite> writes;
  std::vector<Page*> kept;
  for (std::size_t i = 0; i < pages->size(); ++i) {
    Page& page = *(*pages)[i];
    auto run = std::make_shared<std::vector<Entry>>();
    SeqSet found(page.alive.first(), page.alive.last());
    page.body_bytes = 0;
    PageRead read = segments_.salvage(queues[i], page.location, [](const Damage&) {});
    if (is_new(read.error)) return read.error;
    for (PageMessage& message : read.messages) {
      if (!page.alive.contains(message.seq.value) || found.contains(message.seq.value)) continue;
      found.insert(message.seq.value);
      page.body_bytes += message.message->body_size();
      run->push_back(std::move(message).to_entry());
    }
    report(page.location.bytes);
    page.alive.for_each_run([&](std::uint64_t first, std::uint64_t length) {
      for (std::uint64_t seq = first; seq < first + length; ++seq) {
        if (!found.contains(seq)) lost_.insert({queues[i], seq});
      }
    });
    page.alive = std::move(found);
    page.count = run->size();
    if (run->empty()) continue;
    writes.push_back({queues[i], 0, std::move(run)});
    kept.push_back(&page);
  }
  pages->clear();
  if (writes.empty()) return std::nullopt;
  const auto written = segments_.write(writes, 0);
  if (!written) return written.error();
  for (std::size_t i = 0; i < kept.size(); ++i) kept[i]->location = (*written)[i];
  return std::nullopt;
}

DiskFailure Repair::move_pages() {
  for (const FileName& file : files_) {
    if (file.kind == FileKind::kSegment && damaged_files_.contains(file.text()))
      segments_.vacate(file.number);
  }
  std::vector<Page*> pages;
  std::vector<StoreId> queues;
  std::uint64_t bytes = 0;
  for (auto& [id, queue] : queues_) {
    for (Page& page : queue.pages) {
      if (!must_move(page.location)) continue;
      bytes += page.location.total_bytes();
      pages.push_back(&page);
      queues.push_back(id);
      if (bytes < kPagesBytes) continue;
      if (auto error = write_pages(&pages, queues)) return error;
      queues.clear();
      bytes = 0;
    }
  }
  if (auto error = write_pages(&pages, queues)) return error;
  for (auto& [id, queue] : queues_) {
    std::erase_if(queue.pages, [](const Page& page) { return page.count == 0; });
  }
  return std::nullopt;
}

// The journal may still have what a page has lost.
void Repair::look_for_lost() {
  const auto keep = [this](std::uint64_t, const MessageRecord& record, const auto& targets) {
    if (MessageRef message = restore_message(record))
      journal_.push_back({std::move(message), record.info.published_wall_ms, targets});
  };
  for (const FileName& name : files_) {
    if (name.kind == FileKind::kJournal) find_in_journal(disk_, name, &lost_, keep);
  }
}

DiskFailure Repair::write_journal() {
  const FileName name{FileKind::kJournal, state_.journal_first, random_(), 0};
  auto file = disk_.open(name.text(), Disk::OpenMode::kCreate);
  if (!file) return file.error();
  new_journal_ = {name, std::move(*file), 0};
  RecordBatch batch;
  const auto flush = [&] { return append(&batch); };
  batch.add(RecordType::kFileHeader, encode_file_header(FileKind::kJournal, state_.format));
  for (JournalMessage& entry : journal_) {
    for (MessageTarget& target : entry.targets) {
      target.delivered = target.place.seq <= queues_[target.place.queue].delivered_up_to;
    }
    // It stands in an older file, too, as long as that is there.
    batch.add_message({entry.published_wall_ms, true}, entry.message, entry.targets, {});
    report(entry.message->image_size());
    if (batch.bytes() < kRepairWriteBytes) continue;
    if (auto error = flush()) return error;
  }
  if (auto error = flush()) return error;
  if (auto error = new_journal_.file->sync()) return error;
  return disk_.sync_directory();
}

DiskFailure Repair::append(RecordBatch* batch) {
  batch->seal(new_journal_.name, new_journal_.end);
  auto error = new_journal_.file->write_at(new_journal_.end, batch->parts());
  new_journal_.end += batch->bytes();
  batch->clear();
  return error;
}

// From here on what is wrong with the state or the journal is damage, not what a crash left.
DiskFailure Repair::note_saved() {
  RecordBatch batch;
  batch.add_place(RecordType::kSaved, {state_.number, 0});
  batch.add_place(RecordType::kSynced, {new_journal_.name.number, new_journal_.end});
  if (auto error = append(&batch)) return error;
  return new_journal_.file->sync();
}

// What was just written must be worth more than what it takes the place of.
DiskFailure Repair::read_back() const {
  const auto names = disk_.list();
  if (!names) return names.error();
  DiskFailure failure;
  std::uint64_t messages = 0;
  for (const std::string& text : *names) {
    const auto name = FileName::parse(text);
    if (!name || name->kind == FileKind::kState ||
        std::find(files_.begin(), files_.end(), *name) != files_.end()) {
      continue;
    }
    FileCheck check;
    check.on_damage = [&](const Damage& damage) {
      failure = DiskError(EIO, "read back " + damage.file + ": " + damage.what);
    };
    check.on_record = [&](const RecordReader::Record& record) {
      messages += record.type == RecordType::kMessage && name->kind == FileKind::kJournal ? 1 : 0;
    };
    check_file(disk_, *name, check);
  }
  if (!failure && messages != journal_.size()) {
    failure = DiskError(EIO, "read back the journal: messages are missing");
  }
  return failure;
}

DiskFailure Repair::save() {
  state_.next_segment = segments_.next_number();
  state_.format = std::max(state_.format, segments_.format());
  state_.synced = {new_journal_.name.number, new_journal_.end};
  std::vector<std::string> payloads;
  std::string payload;
  for (auto& [id, queue] : queues_) {
    QueueState one;
    one.queue = id;
    one.last_seq = queue.last_seq;
    one.delivered_up_to = queue.delivered_up_to;
    one.pages = std::move(queue.pages);
    state_.format = std::max(state_.format, append_queue_state(one, &payload));
    if (payload.size() >= kStateBytes) payloads.push_back(std::exchange(payload, {}));
  }
  if (!payload.empty()) payloads.push_back(std::move(payload));
  return save_state(disk_, state_, payloads, random_);
}

DiskFailure Repair::set_aside() {
  for (const FileName& file : files_) {
    const std::string name = file.text();
    const bool damaged = damaged_files_.contains(name);
    DiskFailure error;
    if (file.kind == FileKind::kState) continue;  // removed with the new one
    if (damaged) {
      error = disk_.rename(name, set_aside_name(name));
    } else if (file.kind == FileKind::kJournal) {
      error = disk_.remove(name);
    }
    if (error = unless_lost(disk_, name, std::move(error)); error) return error;
  }
  return disk_.sync_directory();
}

DiskFailure Repair::run() {
  if (auto error = copy_stretches()) return error;
  if (auto error = read()) return error;
  if (auto error = move_pages()) return error;
  look_for_lost();
  if (auto error = write_journal()) return error;
  if (auto error = read_back()) return error;
  if (auto error = save()) return error;
  if (auto error = note_saved()) return error;
  return set_aside();
}

}  // namespace

DiskFailure repair(Disk& disk, Disk& damaged, const Verification& found,
                   const std::function<std::uint64_t()>& random, const Progress& progress) {
  return Repair(disk, damaged, found, random, progress).run();
}

}  // namespace leveret::queue::store
