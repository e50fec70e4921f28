#include "queue/stream/positions.h"

#include <cstddef>

#include "queue/store/records/record.h"

namespace leveret::queue::stream {

std::string positions_file(std::uint64_t stream) {
  return "stream-" + std::to_string(stream) + ".positions";
}

std::string encode_positions(const Positions& positions) {
  std::string bytes(4, '\0');
  for (const auto& [tag, offset] : positions) {
    bytes.append(1, static_cast<char>(tag.size())).append(tag).append(8, '\0');
    store::put_u64(&bytes[bytes.size() - 8], offset);
  }
  store::put_u32(bytes.data(), store::payload_crc(std::string_view(bytes).substr(4)));
  return bytes;
}

std::optional<Positions> parse_positions(std::string_view bytes) {
  if (bytes.size() < 4 || store::get_u32(bytes.data()) != store::payload_crc(bytes.substr(4)))
    return std::nullopt;
  Positions positions;
  for (bytes.remove_prefix(4); !bytes.empty();) {
    const std::size_t size = static_cast<unsigned char>(bytes.front());
    if (bytes.size() < 1 + size + 8) return std::nullopt;
    positions.emplace(bytes.substr(1, size), store::get_u64(&bytes[1 + size]));
    bytes.remove_prefix(1 + size + 8);
  }
  return positions;
}

DiskFailure write_positions(Disk& disk, std::uint64_t stream, const Positions& positions) {
  const std::string draft = positions_file(stream) + ".new";
  if (auto error = disk.remove(draft); error && error->code != ENOENT) return error;
  const auto file = disk.open(draft, Disk::OpenMode::kCreate);
  if (!file) return file.error();
  std::string bytes = encode_positions(positions);
  const iovec part{bytes.data(), bytes.size()};
  if (auto error = (*file)->write_at(0, {&part, 1})) return error;
  if (auto error = (*file)->sync()) return error;
  if (auto error = disk.rename(draft, positions_file(stream))) return error;
  return disk.sync_directory();
}

}  // namespace leveret::queue::stream
