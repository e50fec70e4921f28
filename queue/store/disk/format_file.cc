#include "queue/store/disk/format_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <optional>

#include "queue/store/records/crc32c.h"

namespace leveret::queue::store {
namespace {

constexpr const char* kNew = "FORMAT.new";
constexpr const char* kDamaged = "FORMAT.damaged";
constexpr const char* kLock = "leveret.lock";
constexpr std::string_view kStart = "Leveret data directory\nformat ";

// Empty: not a sound FORMAT file.
std::optional<std::uint32_t> parse(std::string_view text) {
  if (!text.starts_with(kStart)) return std::nullopt;
  std::uint32_t version = 0;
  const auto parsed =
      std::from_chars(text.data() + kStart.size(), text.data() + text.size(), version);
  if (parsed.ec != std::errc{} || version == 0 || text != format_file_text(version)) {
    return std::nullopt;
  }
  return version;
}

DiskResult<std::string> read_start(Disk& disk) {
  const auto file = disk.open(kFormatFileName, Disk::OpenMode::kRead);
  if (!file) return file.error();
  std::array<char, 256> bytes{};  // longer than any sound one
  const auto size = (*file)->read_at(0, bytes);
  if (!size) return size.error();
  return std::string(bytes.data(), *size);
}

bool has_nothing_else(const std::vector<std::string>& names) {
  return std::all_of(names.begin(), names.end(),
                     [](const std::string& name) { return name == kNew || name == kLock; });
}

std::string newer(std::uint32_t version) {
  return "was written by a newer Leveret: format " + std::to_string(version) + ", this one reads " +
         std::to_string(kReplicaFormat);
}

// Whole or not at all, whenever the power goes.
DiskFailure write(Disk& disk, bool keep_old, std::uint32_t version = kDirectoryFormat) {
  if (auto error = disk.remove(kNew); error && error->code != ENOENT) return error;
  const auto file = disk.open(kNew, Disk::OpenMode::kCreate);
  if (!file) return file.error();
  std::string text = format_file_text(version);
  const iovec part{text.data(), text.size()};
  if (auto error = (*file)->write_at(0, {&part, 1})) return error;
  if (auto error = (*file)->sync()) return error;
  if (keep_old) {
    if (auto error = disk.rename(kFormatFileName, kDamaged)) return error;
  }
  if (auto error = disk.rename(kNew, kFormatFileName)) return error;
  return disk.sync_directory();
}

FormatCheck repair(Disk& disk, const std::string& what, bool keep_old) {
  FormatCheck check;
  check.notice = std::string(kFormatFileName) + " " + what +
                 "; the directory is assumed to have format " + std::to_string(kDirectoryFormat);
  if (const auto error = write(disk, keep_old)) check.notice += ", but " + error->what;
  return check;
}

}  // namespace

std::string format_file_text(std::uint32_t version) {
  std::string text(kStart);
  text.append(std::to_string(version)).append("\n");
  std::array<char, 32> checksum{};
  std::snprintf(checksum.data(), checksum.size(), "crc32c %08x\n",
                unsigned{crc32c(0, text.data(), text.size())});
  return text + checksum.data();
}

DiskFailure write_format_file(Disk& disk, std::uint32_t version) {
  if (const auto now = read_start(disk); now && parse(*now) == version) return std::nullopt;
  return write(disk, false, version);
}

FormatCheck check_format_file(Disk& disk) {
  const auto names = disk.list();
  if (!names) return {names.error().what, ""};
  if (!std::binary_search(names->begin(), names->end(), kFormatFileName)) {
    if (!has_nothing_else(*names)) return repair(disk, "was missing", false);
    const auto error = write(disk, false);
    return {error ? error->what : "", ""};
  }
  const auto text = read_start(disk);
  if (!text && text.error().code != EIO) return {text.error().what, ""};
  if (!text) return repair(disk, "could not be read", true);
  const auto version = parse(*text);
  if (!version) return repair(disk, "was damaged", true);
  if (*version <= kReplicaFormat) return {};
  return {newer(*version), ""};
}

FormatCheck inspect_format_file(Disk& disk) {
  const auto names = disk.list();
  if (!names) return {names.error().what, ""};
  if (!std::binary_search(names->begin(), names->end(), kFormatFileName)) {
    return {"", has_nothing_else(*names) ? "" : "the file is missing"};
  }
  const auto text = read_start(disk);
  if (!text && text.error().code != EIO) return {text.error().what, ""};
  if (!text) return {"", text.error().what};
  const auto version = parse(*text);
  if (!version) return {"", "checksum does not match"};
  if (*version <= kReplicaFormat) return {};
  return {newer(*version), ""};
}

}  // namespace leveret::queue::store
