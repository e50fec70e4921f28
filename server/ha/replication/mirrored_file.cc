#include "server/ha/replication/mirrored_file.h"

#include <cerrno>
#include <cstddef>

#include "queue/store/records/record.h"

namespace leveret::replication {
namespace {

constexpr std::size_t kSealBytes = 8;

std::optional<std::string> read_copy(Disk& disk, const std::string& name) {
  auto bytes = read_entire_file(disk, name);
  if (!bytes && (bytes.error().code == ENOENT || bytes.error().code == EIO)) return std::nullopt;
  return unseal(must(std::move(bytes)));
}

}  // namespace

std::string seal(std::string_view value) {
  std::string bytes(kSealBytes, '\0');
  queue::store::put_u32(&bytes[4], static_cast<std::uint32_t>(value.size()));
  bytes += value;
  queue::store::put_u32(bytes.data(), queue::store::payload_crc(std::string_view(bytes).substr(4)));
  return bytes;
}

std::optional<std::string> unseal(std::string_view bytes) {
  if (bytes.size() < kSealBytes) return std::nullopt;
  const std::size_t size = queue::store::get_u32(&bytes[4]);
  if (size > bytes.size() - kSealBytes ||
      queue::store::get_u32(bytes.data()) != queue::store::payload_crc(bytes.substr(4, 4 + size)))
    return std::nullopt;
  return std::string(bytes.substr(kSealBytes, size));
}

void write_sealed(Disk& disk, const std::string& name, std::string_view value) {
  auto file = open_if_exists(disk, name);
  const bool is_new = !file;
  if (is_new) file = must(disk.open(name, Disk::OpenMode::kCreate));
  must(write_bytes(*file, 0, seal(value)));
  must(file->sync());
  if (is_new) must(disk.sync_directory());
}

void write_mirrored(Disk& disk, const std::string& name, std::string_view value) {
  write_sealed(disk, name + ".a", value);
  write_sealed(disk, name + ".b", value);
}

std::optional<std::string> read_mirrored(Disk& disk, const std::string& name) {
  auto first = read_copy(disk, name + ".a");
  auto second = read_copy(disk, name + ".b");
  if (!first && !second) {
    if (open_if_exists(disk, name + ".b"))
      throw ReplicaError("both copies of " + name + " are damaged");
    return std::nullopt;
  }
  // A killed process may have written the valid copy without syncing it.
  sync_if_exists(disk, name + (first ? ".a" : ".b"));
  must(disk.sync_directory());
  if (first == second) {
    sync_if_exists(disk, name + ".b");
  } else {
    write_sealed(disk, name + (first ? ".b" : ".a"), first ? *first : *second);
  }
  return first ? std::move(first) : std::move(second);
}

std::optional<std::string> peek_mirrored(Disk& disk, const std::string& name) {
  auto first = read_copy(disk, name + ".a");
  return first ? std::move(first) : read_copy(disk, name + ".b");
}

bool has_mirrored(Disk& disk, const std::string& name) {
  return open_if_exists(disk, name + ".a", Disk::OpenMode::kRead) ||
         open_if_exists(disk, name + ".b", Disk::OpenMode::kRead);
}

}  // namespace leveret::replication
