#include "queue/stream/stream_store.h"

#include <cerrno>
#include <optional>
#include <utility>

#include "queue/store/read_outcome.h"

namespace leveret::queue::stream {

StreamStore::StreamStore(Disk& files, store::Worker& writes, store::Worker& reads, Options given)
    : disk(files), writer(writes), reader(reads), options(std::move(given)) {
  auto survey = survey_streams(disk, /*mend=*/true);
  if (!survey) {
    const store::DiskError error = survey.error();
    if (options.on_flaw && !error.no_space()) options.on_flaw({error.file, 0, 0, error.what});
    throw std::runtime_error(store::unreadable_at_start(error));
  }
  for (const Damage& damage : survey->damages) options.on_damage(damage);
  unclaimed_ = std::move(survey->streams);
  if (!unclaimed_.empty()) last_id_ = unclaimed_.rbegin()->first;
}

StoredStream StreamStore::take(std::uint64_t id) {
  const Lock lock(mutex_);
  const auto found = unclaimed_.extract(id);
  return found ? std::move(found.mapped()) : StoredStream();
}

std::set<std::uint64_t> StreamStore::unclaimed() {
  const Lock lock(mutex_);
  std::set<std::uint64_t> ids;
  for (const auto& [id, stream] : unclaimed_) ids.insert(id);
  return ids;
}

std::pair<std::uint64_t, std::uint64_t> StreamStore::size_of_unclaimed(std::uint64_t id) {
  const Lock lock(mutex_);
  std::pair<std::uint64_t, std::uint64_t> size;
  if (!unclaimed_.contains(id)) return size;
  for (const Segment& segment : unclaimed_.at(id).segments) {
    size.first += segment.messages;
    size.second += segment.bytes;
  }
  return size;
}

std::uint64_t StreamStore::drop_unclaimed() {
  const Lock lock(mutex_);
  std::uint64_t messages = 0;
  std::set<std::uint64_t> ids;
  for (const auto& [id, stream] : std::exchange(unclaimed_, {})) {
    for (const Segment& segment : stream.segments) messages += segment.messages;
    ids.insert(id);
  }
  if (!ids.empty()) find_and_remove(std::move(ids));
  return messages;
}

// A file that cannot be removed, or that a crash brings back, is unclaimed at the next start.
void StreamStore::remove_stream(std::uint64_t id, std::vector<Segment> segments) {
  writer.post([this, id, segments = std::move(segments)] {
    bool removed = false;
    const auto remove_file = [&](const std::string& name) {
      const DiskFailure error = disk.remove(name);
      removed |= !error;
      if (error && error->code != ENOENT) report(error);
    };
    const auto remove_segment = [&](const Segment& segment) {
      if (segment.stream != id) return false;
      remove_file(segment.file(".index"));
      remove_file(segment.log_file());
      return true;
    };
    std::erase_if(to_remove_, remove_segment);
    for (const Segment& segment : segments) remove_segment(segment);
    remove_file(positions_file(id));
    remove_file(positions_file(id) + ".new");
    if (removed) report(disk.sync_directory());
  });
}

void StreamStore::find_and_remove(std::set<std::uint64_t> ids) {
  writer.post([this, ids = std::move(ids)] {
    const auto names = disk.list();
    if (!names) return options.on_disk_trouble(names.error().what);
    std::set<std::string> positions;
    for (const std::uint64_t id : ids) positions.insert(positions_file(id));
    for (const std::string& name : *names) {
      if (!name.starts_with("stream-")) continue;
      const std::optional<Segment> segment = Segment::named(name);
      if (segment ? ids.contains(segment->stream) : positions.contains(name))
        report(disk.remove(name));
    }
    report(disk.sync_directory());
  });
}

bool StreamStore::claim_room(std::uint64_t bytes) {
  const std::uint64_t total = claimed_bytes_ += bytes;
  if (options.budget == nullptr || options.budget->has_room(store::DiskUse::kStream, total))
    return true;
  release_room(bytes);
  return false;
}

void StreamStore::report(const DiskFailure& error) const {
  if (!error) return;
  if (error->no_space()) {
    options.on_disk_trouble(error->what);
  } else {
    options.on_failed(error->what);
  }
}

void StreamStore::remove(const std::vector<Segment>& segments) {
  writer.post([this, segments] {
    to_remove_.insert(to_remove_.end(), segments.begin(), segments.end());
    const DiskFailure error = remove_segments(disk, to_remove_);
    if (!error) to_remove_.clear();
    report(error);
  });
}

}  // namespace leveret::queue::stream
