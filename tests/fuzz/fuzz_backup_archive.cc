#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/assert.h"
#include "server/ha/backup/archive.h"

namespace fuzz_backup_archive {

namespace {

using namespace leveret::backup;

// What a restore would do with the archive, or nothing if the archive is refused. No call may name
// a file outside of the directory, or write outside of its file.
std::optional<std::string> read_in_pieces(std::string_view archive, std::size_t piece_bytes) {
  std::string trace;
  std::uint64_t file_size = 0;
  const auto on_file = [&](const std::string& name, std::uint64_t size) {
    LEVERET_ASSERT(!name.empty() && name.front() != '.');
    LEVERET_ASSERT(name.find('/') == name.npos && name.find('\0') == name.npos);
    file_size = size;
    trace += name;
  };
  const auto on_data = [&](std::uint64_t offset, std::string_view bytes) {
    LEVERET_ASSERT(offset < file_size && bytes.size() <= file_size - offset);
    trace.append(std::to_string(offset)).append(bytes);
  };
  try {
    ArchiveReader reader({on_file, on_data});
    for (std::size_t at = 0; at < archive.size(); at += piece_bytes)
      reader.feed(archive.substr(at, piece_bytes));
    reader.finish();
  } catch (const BackupError&) {
    return std::nullopt;
  }
  return trace;
}

// Each line becomes a record with a valid checksum. Its first byte is the type.
std::string archive_of_lines(std::string_view input) {
  ArchiveWriter writer(0);
  while (!input.empty()) {
    const std::string_view line = input.substr(0, input.find('\n'));
    input.remove_prefix(std::min(input.size(), line.size() + 1));
    if (!line.empty()) writer.add_record(static_cast<RecordType>(line.front() & 7), line.substr(1));
  }
  return writer.take();
}

}  // namespace

// The input is read as an archive, and as a list of records. The result must not depend on how the
// bytes arrive. A valid archive must be refused after it is cut or a bit is flipped.
extern "C" int leveret_fuzz_backup_archive(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  for (std::string archive : {input, archive_of_lines(input)}) {
    const auto whole = read_in_pieces(archive, archive.size());
    LEVERET_ASSERT(whole == read_in_pieces(archive, 7));
    if (!whole) continue;
    std::size_t place = 0;
    for (const char byte : input) place = (place * 31 + static_cast<unsigned char>(byte)) % 65521;
    place %= archive.size();
    LEVERET_ASSERT(!read_in_pieces(archive.substr(0, place), archive.size()));
    archive[place] = static_cast<char>(archive[place] ^ 1);
    LEVERET_ASSERT(!read_in_pieces(archive, archive.size()));
  }
  return 0;
}

}  // namespace fuzz_backup_archive
