#include "queue/stream/survey.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "protocol/base/words.h"
#include "queue/store/records/record.h"

namespace leveret::queue::stream {
namespace {

class Surveyor {
 public:
  Surveyor(Disk& disk, bool mend, Unreadable unreadable)
      : disk_(disk), mend_(mend), unreadable_(unreadable) {}

  DiskResult<Survey> run() {
    const auto names = disk_.list();
    if (!names) return names.error();
    std::map<std::uint64_t, std::vector<Segment>> logs;
    for (const std::string& name : *names) {
      if (!name.starts_with("stream-")) continue;
      const std::optional<Segment> segment = Segment::named(name);
      if (!segment) {
        if (auto error = read_positions(name)) return *error;
      } else if (name == segment->log_file()) {
        logs[segment->stream].push_back(*segment);
      } else if (name.ends_with(".new") ||
                 !std::binary_search(names->begin(), names->end(), segment->log_file())) {
        left_over_.push_back(name);
      }
    }
    for (auto& [id, segments] : logs) {
      if (auto error = select_segments(segments, survey_.streams[id].segments)) return *error;
    }
    if (!mend_ || (logs.empty() && left_over_.empty())) return std::move(survey_);
    // A killed process may not have synced the files that replace the left-over ones.
    if (auto error = disk_.sync_directory()) return *error;
    for (const std::string& name : left_over_) {
      if (auto error = disk_.remove(name); error && error->code != ENOENT) return *error;
    }
    if (auto error = disk_.sync_directory()) return *error;
    return std::move(survey_);
  }

 private:
  bool ends_survey(const store::DiskError& error) const {
    return unreadable_ == Unreadable::kIsError || error.shut_out() || error.no_space();
  }

  DiskFailure read_positions(const std::string& name) {
    constexpr std::uint64_t kBytesMax = 16U << 20;
    const std::uint64_t id =
        whole_number<std::uint64_t>(split_at(split_at(name, '-').second, '.').first).value_or(0);
    if (name == positions_file(id) + ".new") left_over_.push_back(name);
    if (name != positions_file(id)) return std::nullopt;
    const auto file = disk_.open(name, Disk::OpenMode::kRead);
    const auto size = file ? (*file)->size() : file.error();
    std::string bytes(size ? std::min(*size, kBytesMax) : 0, '\0');
    const auto got = size ? (*file)->read_at(0, bytes) : size.error();
    if (!got && ends_survey(got.error())) return got.error();
    const auto positions = got ? parse_positions(bytes) : std::nullopt;
    survey_.streams[id].positions = positions.value_or(Positions());
    if (!positions)
      survey_.damages.push_back(
          {name, 0, bytes.size(), got ? "checksum does not match" : got.error().what});
    return std::nullopt;
  }

  static std::uint64_t size_of(store::File& file) {
    const auto size = file.size();
    return size ? *size : 0;
  }

  static bool covers(const Segment& earlier, const Segment& later) {
    if (later.begin == earlier.begin) return earlier.generation > later.generation;
    // With equal generations, the later one is the copy that an interrupted split has left.
    return earlier.generation >= later.generation && later.begin < earlier.frontier.end;
  }

  DiskFailure select_segments(std::vector<Segment>& found, std::deque<Segment>& kept) {
    // The order is by first offset, and then by descending generation.
    std::sort(found.begin(), found.end(), [](const Segment& a, const Segment& b) {
      return std::tie(a.begin, b.generation) < std::tie(b.begin, a.generation);
    });
    for (Segment& segment : found) {
      const bool replaced = !kept.empty() && covers(kept.back(), segment);
      const bool is_last = &segment == &found.back();
      DiskFailure error = replaced ? std::nullopt : measure(segment, is_last);
      // The last segment is required, because it records the next offset.
      if (error && (is_last || ends_survey(*error))) return error;
      if (!error && segment.chunks > 0) {
        if (!kept.empty() && kept.back().frontier.end < segment.begin)
          survey_.damages.push_back({segment.log_file(), 0, 0,
                                     "the offsets from " +
                                         std::to_string(kept.back().frontier.end) +
                                         " up to this file are missing"});
        kept.push_back(segment);
      } else if (replaced || is_last) {
        left_over_.insert(left_over_.end(), {segment.log_file(), segment.file(".index")});
      } else {
        survey_.damages.push_back(
            {segment.log_file(), 0, 0, error ? error->what : "it has no valid chunk"});
      }
    }
    return std::nullopt;
  }

  DiskFailure measure(Segment& segment, bool is_last) {
    if (auto index = disk_.open(segment.file(".index"), Disk::OpenMode::kRead)) {
      const std::uint64_t entries = size_of(**index) / IndexEntry::kBytes;
      const auto [last, count] =
          Index(std::move(*index), segment.salt, entries).last_where([](const IndexEntry&) {
            return true;
          });
      segment.end_with(last, count);
    }
    const auto file =
        disk_.open(segment.log_file(), mend_ ? Disk::OpenMode::kReadWrite : Disk::OpenMode::kRead);
    const auto size = file ? (*file)->size() : file.error();
    if (!size) return size.error();
    return *size > segment.bytes ? recover_unindexed(**file, *size, segment, is_last)
                                 : std::nullopt;
  }

  // Adds the chunks that the index lacks to the segment. Chunks after a hole in the last write are
  // discarded, because the journal still has all messages of that write.
  DiskFailure recover_unindexed(store::File& file, std::uint64_t size, Segment& segment,
                                bool is_last) {
    std::string entries;
    const std::uint64_t indexed = segment.chunks;
    std::deque<Segment> before_holes;
    store::RecordReader records(file, segment.record_salt(), segment.bytes, size,
                                [](const Damage&) {});
    while (const auto record = records.next()) {
      const auto chunk = Chunk::parse(record->payload);
      if (!chunk) continue;
      if (is_last && record->offset != segment.bytes) before_holes.push_back(segment);
      while (!before_holes.empty() && record->offset - before_holes.front().bytes >= kWriteBytes)
        before_holes.pop_front();
      for (std::size_t at = 0; at < chunk->items.size();) {
        if (const MessageRef message = chunk->next(&at).message())
          chunk->filter.add(FilterBits::places_of(filter_value_of(*message)));
      }
      segment.extend(*chunk, record->offset).append_to(entries, segment.salt);
    }
    if (records.read_failure()) return records.read_failure();
    if (!before_holes.empty()) segment = before_holes.front();
    if (!mend_) return std::nullopt;
    if (is_last) {
      // An index entry begins with the position of its chunk.
      const std::uint64_t from = entries.empty() ? segment.bytes : store::get_u64(entries.data());
      if (auto error = make_durable(file, from, segment.bytes)) return error;
    }
    write_index(disk_, segment, entries.substr(0, (segment.chunks - indexed) * IndexEntry::kBytes));
    return std::nullopt;
  }

  static DiskFailure make_durable(store::File& file, std::uint64_t from, std::uint64_t end) {
    if (auto error = file.truncate(end)) return error;
    if (auto error = store::write_over(file, from, end)) return error;
    return file.sync();
  }

  Disk& disk_;
  const bool mend_;
  const Unreadable unreadable_;
  Survey survey_;
  std::vector<std::string> left_over_;
};

}  // namespace

DiskResult<Survey> survey_streams(Disk& disk, bool mend, Unreadable unreadable) {
  return Surveyor(disk, mend, unreadable).run();
}

}  // namespace leveret::queue::stream
