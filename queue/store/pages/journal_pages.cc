#include "queue/store/pages/journal_pages.h"

#include <algorithm>
#include <string_view>

namespace leveret::queue::store {
namespace {

// The check reads each record into memory, which is short while queues page out.
constexpr std::uint64_t kJournalPageBytesMax = 4U << 20;

// The longest range that may be a page. A quarter of it may be other records.
std::uint64_t longest_range_of(const std::vector<Entry>& run) {
  std::uint64_t bytes = 0;
  for (const Entry& entry : run) bytes += page_record_bytes(*entry.message);
  return bytes + bytes / 3;
}

bool is_record_of(const MessageRecord& record, const Entry& entry,
                  std::int64_t wall_minus_monotonic) {
  const Message& message = *entry.message;
  const MessageTarget& target = record.targets.front();
  const std::string_view image = record.image;
  return target.delivery_count == entry.delivery_count && target.delivered == entry.redelivered &&
         record.info.published_wall_ms == entry.published_at + wall_minus_monotonic &&
         record.persistent == message.persistent() && record.priority == message.priority() &&
         record.expiration_ms == message.expiration_ms() && image.size() == message.image_size() &&
         image.starts_with(message.before_body()) && image.ends_with(message.after_body()) &&
         image.substr(message.before_body().size()).starts_with(message.body());
}

}  // namespace

bool JournalIndex::note_batch(const JournalPlace& begin, std::uint64_t bytes) {
  next_sample_at_ -= std::min(next_sample_at_, bytes);
  if (unwritten_.empty()) return false;
  for (const auto& [message, place] : unwritten_)
    samples_.push_back({message, {begin.file, begin.offset + place.offset}});
  unwritten_.clear();
  return true;
}

void JournalIndex::forget_before(std::uint32_t file) {
  while (!samples_.empty() && samples_.front().place.file < file) samples_.pop_front();
}

std::optional<JournalRange> JournalIndex::locate(StoreId queue,
                                                 const std::vector<Entry>& run) const {
  const auto is_as_appended = [](const Entry& entry) {
    return entry.appended && entry.journal_file != 0 && !entry.redelivered;
  };
  if (!std::ranges::all_of(run, is_as_appended)) return std::nullopt;
  const std::uint64_t longest = longest_range_of(run);
  if (longest < 2 * spacing_ || longest > kJournalPageBytesMax) return std::nullopt;
  const auto last_up_to = [&](auto from, MessageSeq seq) {
    return std::find_if(from, samples_.rend(), [&](const Sample& sample) {
      return sample.message.queue == queue && sample.message.seq <= seq.value;
    });
  };
  const auto last = last_up_to(samples_.rbegin(), run.back().seq);
  const auto first = last_up_to(last, run.front().seq);
  if (first == samples_.rend() || last->message.seq < run.front().seq.value) return std::nullopt;
  const JournalRange range{first->place.file, first->place.offset,
                           first->place.offset + longest + 2 * spacing_};
  if (last->place.file != range.file || last->place.offset >= range.end) return std::nullopt;
  return range;
}

std::optional<PageLocation> find_page(Disk& disk, const FileName& file, std::uint64_t begin,
                                      std::uint64_t end, const PageWrite& page,
                                      std::int64_t wall_minus_monotonic) {
  const std::optional<FileName> segment = file.as_segment();
  const auto opened = disk.open(file.text(), Disk::OpenMode::kRead);
  if (!segment || !opened) return std::nullopt;
  PageLocation where{.segment = segment->number,
                     .wall_minus_monotonic = wall_minus_monotonic,
                     .queue = page.queue};
  bool is_corrupt = false;
  RecordReader reader(**opened, file, begin, end, [&](const Damage&) { is_corrupt = true; });
  MessageRecord record;
  for (auto entry = page.run->begin(); entry != page.run->end();) {
    const auto next = reader.next();
    if (!next || is_corrupt) return std::nullopt;
    if (next->type != RecordType::kMessage || !parse_message_record(next->payload, &record) ||
        !is_page_record(record) ||
        record.targets.front().place != QueueSeq{page.queue, entry->seq.value})
      continue;
    if (!is_record_of(record, *entry, wall_minus_monotonic)) return std::nullopt;
    if (entry++ == page.run->begin()) where.offset = next->offset;
    where.bytes = next->offset + record_bytes(next->payload.size()) - where.offset;
  }
  if (where.bytes > longest_range_of(*page.run)) return std::nullopt;
  return where;
}

}  // namespace leveret::queue::store
