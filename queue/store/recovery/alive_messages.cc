#include "queue/store/recovery/alive_messages.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <iterator>
#include <map>
#include <span>
#include <string>
#include <utility>

namespace leveret::queue::store {
namespace {

// How often progress is told: a few milliseconds' work.
constexpr std::uint64_t kAliveReportBytes = 4u << 20;

class AliveReader {
 public:
  AliveReader(Disk& disk, const std::vector<Journal::FileInfo>& files,
              const std::unordered_map<StoreId, const AlivePlaces*>& alive,
              const AliveOptions& options)
      : disk_(disk), files_(files), alive_(alive), options_(options) {}

  AliveMessages run();

 private:
  // What is to be found in one file, and what is wrong with it.
  struct FilePart {
    std::uint64_t wanted = 0;
    // For each queue, what is left of the entries that are set apart for this file.
    boost::unordered_flat_map<StoreId, std::span<Entry>> room;
    std::vector<Damage> damages;
    DiskFailure read_error;
  };

  // Entries are read into their final places: with a fan-out to many queues they take more memory
  // than the messages, and a second copy would not fit a small container.
  void make_room(AliveMessages* all);
  // Takes file after file until none is left. `reports`: this is the calling thread.
  void work(bool reports);
  void read_file(const Journal::FileInfo& info, bool reports);
  void report() {
    if (options_.progress) options_.progress(bytes_.exchange(0, std::memory_order_relaxed));
  }

  Disk& disk_;
  const std::vector<Journal::FileInfo>& files_;
  const std::unordered_map<StoreId, const AlivePlaces*>& alive_;
  const AliveOptions& options_;
  std::map<std::uint32_t, FilePart> parts_;  // by the number of the file
  std::atomic<std::size_t> next_{0};
  std::atomic<std::uint64_t> bytes_{0};  // read and not reported
};

void AliveReader::read_file(const Journal::FileInfo& info, bool reports) {
  std::uint64_t counted = 0;
  const auto count_up_to = [&](std::uint64_t offset) {
    bytes_.fetch_add(offset - std::exchange(counted, offset), std::memory_order_relaxed);
    if (reports) report();
  };
  const auto part = parts_.find(info.name.number);
  if (part == parts_.end()) return count_up_to(info.bytes);
  FilePart* found = &part->second;
  const auto file = disk_.open(info.name.text(), Disk::OpenMode::kRead);
  if (!file) {
    found->read_error = file.error();
    found->damages.push_back({info.name.text(), 0, info.bytes, file.error().what});
    return count_up_to(info.bytes);
  }
  std::uint64_t missing = found->wanted;
  MessageRecord parsed;
  RecordReader reader(**file, info.name, 0, info.bytes, [](const Damage&) {});
  while (const auto record = reader.next()) {
    if (record->offset - counted >= kAliveReportBytes) count_up_to(record->offset);
    if (record->type != RecordType::kMessage) continue;
    if (!parse_message_record(record->payload, &parsed)) continue;
    MessageRef message;
    for (const MessageTarget& target : parsed.targets) {
      const auto places = alive_.find(target.place.queue);
      if (places == alive_.end()) continue;
      const auto at = places->second->find(target.place.seq);
      if (at == places->second->end() || at->second.file != info.name.number ||
          at->second.offset != record->offset) {
        continue;
      }
      if (message == nullptr) message = restore_message(parsed);
      if (message == nullptr) {
        found->damages.push_back({info.name.text(), record->offset,
                                  record_bytes(record->payload.size()), "holds no message"});
        break;
      }
      std::span<Entry>& room = found->room.at(target.place.queue);
      // Only a record that names one place twice finds none.
      if (room.empty()) continue;
      --missing;
      Entry& entry = room.front();
      room = room.subspan(1);
      entry.seq = MessageSeq(target.place.seq);
      entry.message = message;
      entry.published_at = parsed.info.published_wall_ms;
      entry.delivery_count = at->second.delivery_count;
      entry.journal_file = info.name.number;
    }
  }
  if (missing > 0) found->read_error = reader.read_failure();
  if (missing > 0 && found->damages.empty()) {
    found->damages.push_back(
        {info.name.text(), 0, 0,
         std::to_string(missing) + " of its messages cannot be read a second time"});
  }
  count_up_to(info.bytes);
}

void AliveReader::work(bool reports) {
  for (std::size_t i = next_.fetch_add(1); i < files_.size(); i = next_.fetch_add(1)) {
    read_file(files_[i], reports);
  }
}

void AliveReader::make_room(AliveMessages* all) {
  for (const auto& [queue, places] : alive_) {
    boost::unordered_flat_map<std::uint32_t, std::size_t> counts;
    for (const auto& [seq, place] : *places) ++counts[place.file];
    std::span<Entry> rest = all->entries[queue] = std::vector<Entry>(places->size());
    // Oldest file first, which as good as always is the order of the queue.
    for (const auto& [file, count] : std::map(counts.begin(), counts.end())) {
      parts_[file].wanted += count;
      parts_[file].room[queue] = rest.first(count);
      rest = rest.subspan(count);
    }
  }
}

AliveMessages AliveReader::run() {
  AliveMessages all;
  make_room(&all);
  std::vector<std::future<void>> others;
  const std::size_t threads = std::min<std::size_t>(options_.threads, parts_.size());
  for (std::size_t i = 1; i < threads; ++i) {
    others.push_back(std::async(std::launch::async, [this] { work(false); }));
  }
  work(true);
  for (std::future<void>& other : others) other.get();
  report();

  for (auto& [file, part] : parts_) {
    std::move(part.damages.begin(), part.damages.end(), std::back_inserter(all.damages));
    if (part.read_error) all.read_errors.push_back(*part.read_error);
  }
  for (auto& [queue, entries] : all.entries) {
    std::erase_if(entries, [](const Entry& entry) { return entry.message == nullptr; });
  }
  return all;
}

}  // namespace

AliveMessages read_alive(Disk& disk, const std::vector<Journal::FileInfo>& files,
                         const std::unordered_map<StoreId, const AlivePlaces*>& alive,
                         const AliveOptions& options) {
  return AliveReader(disk, files, alive, options).run();
}

}  // namespace leveret::queue::store
