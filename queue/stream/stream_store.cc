#include "queue/stream/stream_store.h"

#include <utility>

namespace leveret::queue::stream {

StreamStore::StreamStore(Disk& files, store::Worker& writes, store::Worker& reads, Options given)
    : disk(files), writer(writes), reader(reads), options(std::move(given)) {
  auto survey = survey_streams(disk, /*mend=*/true);
  if (!survey) throw std::runtime_error(survey.error().what);
  for (const Damage& damage : survey->damages) options.on_damage(damage);
  unclaimed_ = std::move(survey->streams);
  if (!unclaimed_.empty()) last_id_ = unclaimed_.rbegin()->first;
}

StoredStream StreamStore::take(std::uint64_t id) {
  const Lock lock(mutex_);
  const auto found = unclaimed_.extract(id);
  return found ? std::move(found.mapped()) : StoredStream();
}

std::uint64_t StreamStore::drop_unclaimed() {
  const Lock lock(mutex_);
  std::uint64_t messages = 0;
  for (const auto& [id, stream] : std::exchange(unclaimed_, {})) {
    for (const Segment& segment : stream.segments) messages += segment.messages;
    remove(id);
  }
  return messages;
}

// What stays is unclaimed at the next start.
void StreamStore::remove(std::uint64_t id) {
  writer.post([this, id] {
    const auto names = disk.list();
    if (!names) return report(names.error());
    const std::string prefix = "stream-" + std::to_string(id);
    for (const std::string& name : *names) {
      if (name.starts_with(prefix) &&
          (name == positions_file(id) || Segment::named(name).value_or(Segment()).stream == id))
        report(disk.remove(name));
    }
    report(disk.sync_directory());
  });
}

void StreamStore::report(const DiskFailure& error) const {
  if (error) (error->no_space() ? options.on_disk_trouble : options.on_failed)(error->what);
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
