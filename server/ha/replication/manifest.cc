#include "server/ha/replication/manifest.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <fmt/format.h>

#include "protocol/base/zeros.h"
#include "queue/store/records/record.h"
#include "server/ha/replication/wire.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr std::size_t kSampleBytesMax = 4096;
constexpr std::size_t kRecentFiles = 64;

// SQLite writes pages all over its files, which carry no checksums that would reveal an old page.
std::size_t samples_kept_for(std::string_view name) {
  return name.starts_with("definitions.") || name.starts_with("retained.") ? 64 : 4;
}

}  // namespace

void Manifest::Record::forget_samples(std::uint64_t from, std::uint64_t to) {
  std::erase_if(samples,
                [=](const Sample& it) { return it.offset < to && from < it.offset + it.size; });
}

void Manifest::Record::add_sample(std::string_view name, std::uint64_t offset,
                                  std::string_view bytes) {
  // Trailing zeros are skipped, because an old copy of a preallocated file has zeros there too.
  const std::size_t end = without_trailing_zeros(bytes).size();
  if (end == 0) return;
  const std::size_t length = std::min(end, kSampleBytesMax);
  if (samples.size() >= samples_kept_for(name)) samples.erase(samples.begin());
  samples.push_back({offset + end - length, static_cast<std::uint16_t>(length),
                     queue::store::payload_crc(bytes.substr(end - length, length))});
}

std::string Manifest::Record::mismatch(Disk& disk, const std::string& name,
                                       bool reads_samples) const {
  auto opened = disk.open(name, Disk::OpenMode::kRead);
  if (!opened && opened.error().code == ENOENT) return "is missing";
  // A read error says nothing about the content. The audit acts on one that lasts.
  const auto measured = opened ? (*opened)->size() : opened.error();
  if (!measured) return "";
  const std::uint64_t found = *measured;
  if (found < size || (found > size && !may_be_longer))
    return fmt::format("has {} bytes instead of {}", found, size);
  if (!reads_samples) return "";
  for (const Sample& sample : samples) {
    const auto bytes = read_bytes(**opened, sample.offset, sample.size);
    if (bytes && queue::store::payload_crc(*bytes) != sample.crc)
      return fmt::format("lacks the data that was written at offset {}", sample.offset);
  }
  return "";
}

Manifest Manifest::adopt(Disk& disk, std::uint64_t index) {
  Manifest manifest;
  manifest.names_changed_at_ = index;
  for (const std::string& name : list_replicated(disk)) {
    const auto file = must(disk.open(name, Disk::OpenMode::kRead));
    Record& record = manifest.files_[name] = {must(file->size()), index};
    const std::uint64_t sampled = samples_kept_for(name) * kSampleBytesMax;
    for (std::uint64_t at = record.size - std::min(record.size, sampled); at < record.size;
         at += kSampleBytesMax) {
      if (const auto bytes = read_bytes(*file, at, kSampleBytesMax))
        record.add_sample(name, at, *bytes);
    }
  }
  return manifest;
}

std::optional<Manifest> Manifest::parse(std::string_view bytes) {
  Manifest manifest;
  Decoder decoder(bytes);
  std::uint64_t count = 0;
  for (decoder(manifest.names_changed_at_, count); decoder.ok() && count > 0; --count) {
    std::string name;
    Record record;
    decoder(name, record);
    if (!is_listed(name)) return std::nullopt;
    manifest.files_.emplace(std::move(name), std::move(record));
  }
  return decoder.ok() ? std::optional(std::move(manifest)) : std::nullopt;
}

std::string Manifest::bytes() const {
  std::string bytes;
  Encoder encoder(bytes);
  encoder(names_changed_at_, files_.size());
  for (const auto& [name, record] : files_) encoder(name, record);
  return bytes;
}

bool Manifest::record(const Operation& operation, std::uint64_t index) {
  using enum Operation::Type;
  if (operation.type == kCreate) {
    names_changed_at_ = index;
    if (is_listed(operation.name)) files_[std::string(operation.name)] = {0, index};
    return true;
  }
  const auto at = files_.find(operation.name);
  if (at == files_.end()) return operation.type != kRename || !is_listed(operation.bytes);
  Record& file = at->second;
  file.changed_at = index;
  const std::uint64_t end = operation.number + operation.bytes.size();
  if (operation.type == kWrite && !operation.bytes.empty()) {
    file.size = std::max(file.size, end);
    file.forget_samples(operation.number, end);
    file.add_sample(operation.name, operation.number, operation.bytes);
  } else if (operation.type == kAllocate) {
    file.size = std::max(file.size, operation.number);
  } else if (operation.type == kTruncate) {
    file.size = operation.number;
    file.forget_samples(operation.number, UINT64_MAX);
  } else if (operation.type == kRemove || operation.type == kRename) {
    names_changed_at_ = index;
    auto removed = files_.extract(at);
    if (operation.type == kRename && is_listed(operation.bytes))
      files_[std::string(operation.bytes)] = std::move(removed.mapped());
  }
  return true;
}

void Manifest::allow(const Operation& operation) {
  using enum Operation::Type;
  const auto expect_nothing_of = [this](std::string_view name) {
    unknown_.emplace(name);
    files_.erase(std::string(name));
  };
  if (operation.type == kRename) expect_nothing_of(operation.bytes);
  if (operation.type == kCreate || operation.type == kRemove || operation.type == kRename)
    return expect_nothing_of(operation.name);
  const auto at = files_.find(operation.name);
  if (at == files_.end()) return;
  Record& file = at->second;
  file.may_be_longer = true;
  if (operation.type == kWrite) {
    file.forget_samples(operation.number, operation.number + operation.bytes.size());
  } else if (operation.type == kTruncate) {
    file.size = std::min(file.size, operation.number);
    file.forget_samples(operation.number, UINT64_MAX);
  }
}

std::uint64_t Manifest::recent_from() const {
  if (files_.size() <= kRecentFiles) return 0;
  std::vector<std::uint64_t> indexes;
  indexes.reserve(files_.size());
  for (const auto& [name, record] : files_) indexes.push_back(record.changed_at);
  std::sort(indexes.begin(), indexes.end());
  return indexes[indexes.size() - kRecentFiles - 1] + 1;
}

std::vector<Difference> Manifest::compare(Disk& disk, Depth depth) const {
  std::vector<Difference> differences;
  const std::uint64_t sampled_from = depth == Depth::kAll ? 0 : recent_from();
  for (const auto& [name, record] : files_) {
    // Older segments are not sampled, because their size reveals an old copy. The other files are
    // few.
    std::string what =
        record.mismatch(disk, name, !only_grows(name) || record.changed_at >= sampled_from);
    if (!what.empty()) differences.push_back({name, std::move(what)});
  }
  for (const std::string& name : list_replicated(disk)) {
    if (!files_.contains(name) && !unknown_.contains(name))
      differences.push_back({name, "was not created by the broker", true});
  }
  return differences;
}

std::uint64_t Manifest::changed_at(std::string_view name) const {
  const auto at = files_.find(name);
  return at == files_.end() ? names_changed_at_ : at->second.changed_at;
}

std::vector<std::string> Manifest::names() const {
  std::vector<std::string> names;
  names.reserve(files_.size());
  for (const auto& [name, record] : files_) names.push_back(name);
  return names;
}

std::uint64_t Manifest::size_of(std::string_view name) const {
  const auto at = files_.find(name);
  return at == files_.end() ? 0 : at->second.size;
}

std::uint64_t Manifest::total_size() const {
  std::uint64_t total = 0;
  for (const auto& [name, record] : files_) total += record.size;
  return total;
}

std::string check_and_set_aside(Disk& disk, const Manifest& manifest) {
  const std::vector<Difference> differences = manifest.compare(disk, Manifest::Depth::kRecent);
  if (differences.empty()) return "";
  if (!differences.front().is_extra) {
    const std::size_t others = differences.size() - 1;
    return differences.front().text() +
           (others == 0 ? "" : fmt::format(" (other files that differ: {})", others));
  }
  for (const Difference& extra : differences) {
    const std::string aside = "extra." + extra.file;
    must(disk.rename(extra.file, aside));
    server::log_of(config::LogArea::kCluster)
        .warn("{}, and was renamed to {}", extra.text(), aside);
  }
  must(disk.sync_directory());
  return "";
}

}  // namespace leveret::replication
