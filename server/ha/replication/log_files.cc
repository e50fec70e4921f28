#include "server/ha/replication/log_files.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>

#include "queue/store/records/record_reader.h"
#include "server/ha/replication/mirrored_file.h"

namespace leveret::replication {
namespace {

namespace store = queue::store;

constexpr std::size_t kHeadBytes = 32;
constexpr std::size_t kSparesMax = 4;

struct Head {
  LogId log_id;
  std::uint64_t commit = 0;
  Entry::Type type = Entry::Type::kBatch;
};

std::optional<Head> head_of(const std::optional<store::RecordReader::Record>& record,
                            std::uint64_t offset) {
  if (!record || record->offset != offset || record->type != store::RecordType::kEntry ||
      record->payload.size() < kHeadBytes)
    return std::nullopt;
  const char* at = record->payload.data();
  return Head{{store::get_u64(at), store::get_u64(at + 8)},
              store::get_u64(at + 16),
              static_cast<Entry::Type>(at[24])};
}

Payload payload_of(const store::RecordReader::Record& record) {
  return make_payload(std::string(record.payload.substr(kHeadBytes)));
}

void write_record(File& file, const store::FileName& salt, std::uint64_t offset, const Head& head,
                  std::string_view payload) {
  std::array<char, store::kRecordHeaderBytes + kHeadBytes> front{};
  std::array<char, store::kRecordAlignment> padding{};
  char* at = &front[store::kRecordHeaderBytes];
  store::put_u64(at, head.log_id.term);
  store::put_u64(at + 8, head.log_id.index);
  store::put_u64(at + 16, head.commit);
  at[24] = static_cast<char>(head.type);
  store::encode_record_header(
      {store::payload_crc(payload, store::payload_crc({at, kHeadBytes})),
       static_cast<std::uint32_t>(kHeadBytes + payload.size()), store::RecordType::kEntry},
      salt, offset, front.data());
  const std::array<iovec, 3> parts{
      {{front.data(), front.size()},
       {const_cast<char*>(payload.data()), payload.size()},
       {padding.data(), logged_bytes(payload.size()) - front.size() - payload.size()}}};
  must(file.write_at(offset, parts));
}

store::RecordReader read_records(File& file, const store::FileName& salt, std::uint64_t from,
                                 std::uint64_t to) {
  return {file, salt, from, to, [](const store::Damage&) {}};
}

// Returns the oldest file first. `before` is not filled in.
std::vector<LogFile> list_log_files(Disk& disk) {
  std::vector<LogFile> files;
  for (const std::string& name : must(disk.list())) {
    if (!name.starts_with(kOwnPrefix)) continue;
    if (const auto salt = store::FileName::parse(name.substr(kOwnPrefix.size())))
      files.push_back({*salt, {}});
  }
  return files;
}

bool read_before(Disk& disk, LogFile* log) {
  const auto file = must(disk.open(log->name(), Disk::OpenMode::kRead));
  auto records = read_records(*file, log->salt, 0, std::min(logged_bytes(0), must(file->size())));
  const auto head = head_of(records.next(), 0);
  if (head) log->before = head->log_id;
  return head.has_value();
}

void read_entries(Disk& disk, const LogFile& log, RecoveredLog* found) {
  const auto file = must(disk.open(log.name(), Disk::OpenMode::kRead));
  std::uint64_t offset = logged_bytes(0);
  auto records = read_records(*file, log.salt, offset, must(file->size()));
  records.set_unwritten_from(file->unwritten_from());
  for (std::uint64_t index = log.before.index + 1;; ++index) {
    const auto record = records.next();
    const auto head = head_of(record, offset);
    if (!head || head->log_id.index != index) return;
    const std::uint64_t size = record->payload.size() - kHeadBytes;
    const std::uint64_t before = found->entries.empty() ? 0 : found->entries.back().bytes_up_to;
    const Payload payload = head->type == Entry::Type::kMembers ? payload_of(*record) : nullptr;
    found->entries.push_back({{head->log_id, head->type, payload},
                              size,
                              log.salt,
                              offset,
                              before + size,
                              0,
                              fingerprint_of(record->payload.substr(kHeadBytes))});
    found->commit = std::max(found->commit, head->commit);
    offset += logged_bytes(size);
  }
}

bool has_log_id(const RecoveredLog& log, const LogId& log_id) {
  const std::uint64_t count = log_id.index - log.base.index;
  if (count == 0) return log.base == log_id;
  return count <= log.entries.size() && log.entries[count - 1].entry.log_id == log_id;
}

// Adds the files that were kept for lagging nodes to the front of the log. Without them such a node
// would have to fetch a snapshot, and the cluster may need that node for its majority. The search
// ends at a file that is damaged or does not lead up to the log.
void prepend_earlier_files(Disk& disk, std::vector<LogFile> earlier, std::uint64_t bytes_max,
                           RecoveredLog* found) {
  std::uint64_t bytes_read = 0;
  while (!earlier.empty() && bytes_read < bytes_max) {
    RecoveredLog part;
    part.base = earlier.back().before;
    read_entries(disk, earlier.back(), &part);
    if (part.last() != found->base) break;
    found->entries.insert(found->entries.begin(), part.entries.begin(), part.entries.end());
    found->files.push_front(earlier.back());
    found->base = part.base;
    for (const LoggedEntry& logged : part.entries) bytes_read += logged_bytes(logged.size);
    earlier.pop_back();
  }
  std::uint64_t bytes = 0;
  for (LoggedEntry& logged : found->entries) {
    bytes += logged.size;
    logged.bytes_up_to = bytes;
  }
}

// Searches all valid records, including those after a damaged one.
LogId greatest_log_id(Disk& disk, const std::vector<LogFile>& files) {
  LogId greatest;
  for (const LogFile& log : files) {
    const auto file = must(disk.open(log.name(), Disk::OpenMode::kRead));
    auto records = read_records(*file, log.salt, 0, must(file->size()));
    while (const auto record = records.next())
      greatest = std::max(greatest, head_of(record, record->offset).value_or(Head()).log_id);
  }
  return greatest;
}

LogId read_durable_mark(Disk& disk, const char* name) {
  const auto bytes = read_entire_file(disk, name);
  const std::string note = bytes ? unseal(*bytes).value_or("") : "";
  LogId log_id;
  Decoder{note}(log_id);
  return log_id;
}

}  // namespace

std::string LogFile::name() const {
  return std::string(kOwnPrefix) + salt.text();
}

std::uint32_t fingerprint_of(std::string_view payload) {
  const std::size_t part = std::min<std::size_t>(payload.size(), 128);
  return store::payload_crc(payload.substr(payload.size() - part),
                            store::payload_crc(payload.substr(0, part))) |
         1U;
}

std::uint64_t logged_bytes(std::uint64_t payload) {
  return store::record_bytes(kHeadBytes + payload);
}

std::vector<Entry> load_entries(Disk& disk, std::span<const LoggedEntry> run) {
  std::vector<Entry> entries;
  entries.reserve(run.size());
  for (auto at = run.begin(); at != run.end();) {
    if (at->entry.payload) {
      entries.push_back(at->entry);
      ++at;
      continue;
    }
    const auto end = std::find_if(at, run.end(), [&first = *at](const LoggedEntry& logged) {
      return logged.entry.payload || logged.file != first.file;
    });
    const std::string name = LogFile{at->file, {}}.name();
    const auto file = must(disk.open(name, Disk::OpenMode::kRead));
    const LoggedEntry& last = *std::prev(end);
    auto records = read_records(*file, at->file, at->offset, last.offset + logged_bytes(last.size));
    for (; at != end; ++at) {
      const auto record = records.next();
      if (!head_of(record, at->offset))
        throw ReplicaError("damage in " + name + " at offset " + std::to_string(at->offset));
      entries.push_back({at->entry.log_id, at->entry.type, payload_of(*record)});
    }
  }
  return entries;
}

void for_each_entry(Disk& disk, const std::deque<LoggedEntry>& log, std::uint64_t after,
                    const std::function<void(const Entry&)>& visit) {
  constexpr std::uint64_t kRunBytes = 4U << 20;
  for (auto at = log.begin(); at != log.end();) {
    std::vector<LoggedEntry> run;
    for (std::uint64_t bytes = 0; at != log.end() && bytes < kRunBytes; ++at) {
      if (at->entry.log_id.index <= after) continue;
      run.push_back(*at);
      bytes += logged_bytes(at->size);
    }
    for (const Entry& entry : load_entries(disk, run)) visit(entry);
  }
}

RecoveredLog read_log(Disk& disk, const LogId& checkpoint, std::uint64_t earlier_bytes) {
  const std::vector<LogFile> all = list_log_files(disk);
  const std::uint32_t next_number = all.empty() ? 1 : all.back().salt.number + 1;
  std::vector<LogFile> earlier;
  std::vector<LogFile> wanted;
  for (LogFile file : all) {
    if (!read_before(disk, &file)) continue;
    if (file.before.index <= checkpoint.index) {
      earlier.insert(earlier.end(), wanted.begin(), wanted.end());
      wanted.clear();
    }
    wanted.push_back(file);
  }
  RecoveredLog found;
  if (!wanted.empty()) found.base = wanted.front().before;
  for (const LogFile& file : wanted) {
    if (file.before != found.last()) break;
    read_entries(disk, found.files.emplace_back(file), &found);
  }
  if (has_log_id(found, checkpoint)) {
    prepend_earlier_files(disk, std::move(earlier), earlier_bytes, &found);
  } else {
    found = {.base = checkpoint, .entries = {}, .files = {}, .synced = {}};
  }
  found.synced =
      std::max(read_durable_mark(disk, kSyncedFile), read_durable_mark(disk, kSecuredFile));
  // After a power cut, the mark may be lower than what was really durable.
  if (found.synced > found.last())
    found.synced = std::max(found.synced, greatest_log_id(disk, all));
  found.next_number = next_number;
  found.commit = std::max(found.commit, checkpoint.index);
  return found;
}

RecoveredLog open_log(Disk& disk, const LogId& checkpoint) {
  RecoveredLog found = read_log(disk, checkpoint);
  if (found.synced > found.last())
    LogWriter(disk, 0).write_durable_mark(found.synced, /*durably=*/true);
  for (const LogFile& log : found.files) {
    const auto file = must(disk.open(log.name(), Disk::OpenMode::kReadWrite));
    // The next entry begins a new file, so the space that this one has reserved is given back.
    if (&log == &found.files.back()) {
      const LoggedEntry* last = found.last() == log.before ? nullptr : &found.entries.back();
      must(file->truncate(last == nullptr ? logged_bytes(0)
                                          : last->offset + logged_bytes(last->size)));
    }
    must(file->sync());
  }
  for (const LogFile& file : list_log_files(disk)) {
    const auto same = [&file](const LogFile& kept) { return kept.salt == file.salt; };
    if (std::none_of(found.files.begin(), found.files.end(), same)) must(disk.remove(file.name()));
  }
  must(disk.sync_directory());
  return found;
}

void LogWriter::begin(const LogFile& file) {
  sync();
  if (spares_.empty()) {
    file_ = must(disk_.open(file.name(), Disk::OpenMode::kCreate));
  } else {
    must(disk_.rename(spares_.back().name(), file.name()));
    spares_.pop_back();
    file_ = must(disk_.open(file.name(), Disk::OpenMode::kReadWrite));
  }
  must(file_->allocate(file_bytes_));
  write_record(*file_, file.salt, 0, {file.before}, "");
  unsynced_ = true;
  must(disk_.sync_directory());
}

void LogWriter::append(const LoggedEntry& logged, std::uint64_t commit) {
  const Entry& entry = logged.entry;
  write_record(*file_, logged.file, logged.offset, {entry.log_id, commit, entry.type},
               *entry.payload);
  unsynced_ = true;
}

void LogWriter::truncate_from(const LoggedEntry& first, const std::vector<LogFile>& later) {
  sync();
  for (const LogFile& file : later) must(disk_.remove(file.name()));
  must(disk_.sync_directory());
  file_ = must(disk_.open(LogFile{first.file, {}}.name(), Disk::OpenMode::kReadWrite));
  must(file_->truncate(first.offset));
  must(file_->sync());
}

void LogWriter::retire(const std::vector<LogFile>& files) {
  for (const LogFile& file : files) {
    if (spares_.size() < kSparesMax) {
      // Without its first record the next start does not spend time on reading the file.
      const auto spare = must(disk_.open(file.name(), Disk::OpenMode::kReadWrite));
      must(write_bytes(*spare, 0, std::string(logged_bytes(0), '\0')));
      spares_.push_back(file);
    } else {
      must(disk_.remove(file.name()));
    }
  }
}

void LogWriter::remove_all() {
  file_.reset();
  unsynced_ = false;
  spares_.clear();
  for (const LogFile& file : list_log_files(disk_)) must(disk_.remove(file.name()));
  must(disk_.sync_directory());
}

void LogWriter::sync() {
  if (std::exchange(unsynced_, false)) must(file_->sync());
}

void LogWriter::write_durable_mark(const LogId& log_id, bool durably) {
  if (!note_) note_ = open_or_create(disk_, kSyncedFile);
  std::string note;
  Encoder{note}(log_id);
  must(write_bytes(*note_, 0, seal(note)));
  if (!durably) return;
  must(note_->sync());
  write_sealed(disk_, kSecuredFile, note);
}

}  // namespace leveret::replication
