#include "queue/store/checks/salvage.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/store/attached_queues.h"
#include "queue/store/records/image_reader.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {
namespace {

constexpr std::uint64_t kPageBytes = 1024 * 1024;

class Salvage {
 public:
  Salvage(Disk& disk, const std::vector<FileName>& files, const LoadedState& loaded)
      : disk_(disk), files_(files), journal_first_(loaded.state.journal_first) {
    const SavedState& state = loaded.state;
    state_whole_ = state.number != 0 && !loaded.damaged;
    if (state.number != 0) {
      first_untold_ =
          state.next_segment != 0 ? state.next_segment : std::numeric_limits<std::uint32_t>::max();
    }
    for (const QueueState& queue : state.queues) {
      std::vector<const Page*>& pages = told_[queue.queue];
      for (const Page& page : queue.pages) pages.push_back(&page);
      std::sort(pages.begin(), pages.end(),
                [](const Page* a, const Page* b) { return a->alive.first() < b->alive.first(); });
    }
    // A message in a former journal file is older than any copy of it.
    std::ranges::sort(files_, {}, [](const FileName& file) {
      return std::pair(!is_journal_segment(file.number), file.number);
    });
  }

  std::map<StoreId, QueueState> run();

 private:
  using OnRecord = std::function<void(const FileName&, const RecordReader::Record&)>;
  using IsWanted = std::function<bool(const FileName&)>;
  void read(const IsWanted& is_wanted, const OnRecord& on_record);
  bool is_newer_than_state(const FileName& segment) const;
  void note(const FileName& file, const RecordReader::Record& record);
  bool is_told(const FileName& file, const QueueSeq& place) const;
  void strike(const FileName& file, const RecordReader::Record& record);
  void forget(const QueueSeq& place);
  void take(const FileName& file, const RecordReader::Record& record);
  void finish_page();
  std::optional<FileName> find_segment(std::uint32_t number) const;

  Disk& disk_;
  std::vector<FileName> files_;
  const std::uint32_t journal_first_;
  bool state_whole_ = false;
  std::uint32_t first_untold_ = 0;  // segments from here on are newer than the state
  std::map<StoreId, std::vector<const Page*>> told_;  // by the state; by first seq
  // The segment that has each message; the newest if several do.
  std::map<StoreId, boost::unordered_flat_map<std::uint64_t, std::uint32_t>> segment_of_;
  std::map<StoreId, QueueState> found_;
  MessageRecord message_;
  ImageReader images_{disk_, std::bind_front(&Salvage::find_segment, this)};
  std::vector<SettleRun> settles_;

  // The page that is being put together.
  Page page_;
  StoreId page_queue_ = 0;
  std::vector<std::uint64_t> seqs_;
};

bool Salvage::is_newer_than_state(const FileName& segment) const {
  if (!is_journal_segment(segment.number)) return segment.number >= first_untold_;
  return journal_first_ != 0 && segment.original().number >= journal_first_;
}

void Salvage::read(const IsWanted& is_wanted, const OnRecord& on_record) {
  for (const FileName& name : files_) {
    if (!is_wanted(name)) continue;
    const auto file = disk_.open(name.text(), Disk::OpenMode::kRead);
    if (!file) continue;
    const auto size = (*file)->size();
    if (!size) continue;
    RecordReader reader(**file, name, 0, *size, [](const Damage&) {});
    while (const auto record = reader.next()) on_record(name, *record);
  }
}

std::optional<FileName> Salvage::find_segment(std::uint32_t number) const {
  for (const FileName& file : files_) {
    if (file.kind == FileKind::kSegment && file.number == number) return file;
  }
  return std::nullopt;
}

bool Salvage::is_told(const FileName& file, const QueueSeq& place) const {
  const auto queue = told_.find(place.queue);
  if (queue == told_.end()) return false;
  if (!is_newer_than_state(file)) return true;
  // A repair that was interrupted leaves a newer copy of a page.
  const auto& pages = queue->second;
  auto page = std::upper_bound(
      pages.begin(), pages.end(), place.seq,
      [](std::uint64_t seq, const Page* other) { return seq < other->alive.first(); });
  while (page != pages.begin() && place.seq - (*--page)->alive.first() < kPageSeqsMax) {
    if ((*page)->alive.contains(place.seq)) return true;
  }
  return false;
}

void Salvage::note(const FileName& file, const RecordReader::Record& record) {
  if (record.type != RecordType::kMessage || !parse_message_record(record.payload, &message_) ||
      !is_page_record(message_)) {
    return;
  }
  for (const MessageTarget& target : message_.targets) {
    if (message_.info.transient || !is_durable(target.place.queue)) continue;
    if (is_told(file, target.place)) continue;
    segment_of_[target.place.queue][target.place.seq] = file.number;
  }
}

void Salvage::forget(const QueueSeq& place) {
  const auto queue = segment_of_.find(place.queue);
  if (queue != segment_of_.end()) queue->second.erase(place.seq);
}

void Salvage::strike(const FileName& file, const RecordReader::Record& record) {
  const bool settles =
      record.type == RecordType::kSettle || record.type == RecordType::kSettleAhead;
  if (settles && parse_settles(record.payload, &settles_)) {
    for (const SettleRun& run : settles_) {
      for (std::uint64_t i = 0; i < run.length; ++i) {
        forget({run.first.queue, run.first.seq + i});
      }
    }
  }
  if (record.type == RecordType::kMessage && parse_message_record(record.payload, &message_)) {
    if (file.kind == FileKind::kJournal) {
      for (const MessageTarget& target : message_.targets) forget(target.place);
    }
    for (const QueueSeq& settled : message_.settles) forget(settled);
  }
}

void Salvage::finish_page() {
  if (seqs_.empty()) return;
  page_.alive = SeqSet(seqs_.front(), seqs_.back());
  for (std::uint64_t seq : seqs_) page_.alive.insert(seq);
  page_.count = seqs_.size();
  page_.stored = true;
  // Several priorities are on the highest level of their queue, which is none of them higher than:
  // a queue with fewer levels takes the page for its highest.
  page_.top_level = true;
  QueueState& queue = found_[page_queue_];
  queue.queue = page_queue_;
  queue.last_seq = std::max(queue.last_seq, seqs_.back());
  queue.delivered_up_to = queue.last_seq;
  queue.pages.push_back(std::exchange(page_, Page()));
  seqs_.clear();
}

void Salvage::take(const FileName& file, const RecordReader::Record& record) {
  if (record.type != RecordType::kMessage || !parse_message_record(record.payload, &message_) ||
      !is_page_record(message_)) {
    return;
  }
  const auto restored = images_.restore(message_);
  const MessageRef message = restored ? *restored : nullptr;
  const QueueSeq place = message_.targets.front().place;
  const auto queue = segment_of_.find(place.queue);
  if (message == nullptr) return finish_page();
  if (queue == segment_of_.end()) return;
  const auto segment = queue->second.find(place.seq);
  if (segment == queue->second.end() || segment->second != file.number) return;
  const bool goes_on = !seqs_.empty() && place.queue == page_queue_ && place.seq > seqs_.back() &&
                       place.seq - seqs_.front() < kPageSeqsMax &&
                       file.number == page_.location.segment &&
                       page_.location.total_bytes() < kPageBytes &&
                       record.offset - page_.location.offset < kPageBytes;
  if (!goes_on) {
    finish_page();
    page_queue_ = place.queue;
    page_.location = {.segment = file.number, .offset = record.offset, .queue = place.queue};
    page_.level = message_.priority;
  }
  seqs_.push_back(place.seq);
  page_.level = std::min<std::size_t>(page_.level, message_.priority);
  page_.location.bytes =
      record.offset + record_bytes(record.payload.size()) - page_.location.offset;
  if (const auto& shared = message_.info.shared)
    page_.location.add_shared(shared->place.segment, shared->bytes);
  page_.body_bytes += message->body_size();
  const MonotonicMs published = message_.info.published_wall_ms;
  page_.published_min = std::min(page_.published_min, published);
  if (message_.expiration_ms >= 0) {
    page_.own_expiry_min = std::min(page_.own_expiry_min, published + message_.expiration_ms);
  }
}

std::map<StoreId, QueueState> Salvage::run() {
  const auto may_have_pages = [this](const FileName& file) {
    return file.kind == FileKind::kSegment && (!state_whole_ || is_newer_than_state(file));
  };
  const auto may_settle = [&](const FileName& file) {
    if (file.kind == FileKind::kJournal) return file.number >= journal_first_;
    return is_journal_segment(file.number) && may_have_pages(file);
  };
  read(may_have_pages, std::bind_front(&Salvage::note, this));
  if (segment_of_.empty()) return {};
  read(may_settle, std::bind_front(&Salvage::strike, this));
  read(may_have_pages, std::bind_front(&Salvage::take, this));
  finish_page();
  return std::move(found_);
}

}  // namespace

std::map<StoreId, QueueState> salvage_pages(Disk& disk, const std::vector<FileName>& files,
                                            const LoadedState& state) {
  return Salvage(disk, files, state).run();
}

}  // namespace leveret::queue::store
