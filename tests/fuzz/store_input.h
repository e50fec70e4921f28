#pragma once

#include <cstdint>
#include <cstring>
#include <map>
#include <string>
#include <string_view>

#include "queue/store/disk/file_name.h"
#include "queue/store/records/record_batch.h"
#include "tests/unit/store/fake_disk.h"

// Files of the store from a fuzzer's bytes. Checksums are right, so that it gets behind them:
//
//   u8 file (below), u8 record type (0: one byte of a file changes instead), u16 size, that many
//   bytes: the payload, or u16 offset and u8 value
//
// and so on.
namespace leveret::queue::store {

inline FileName fuzz_file(std::uint8_t number) {
  switch (number % 9) {
    case 0:
    case 1:
    case 2:
      return {FileKind::kJournal, number % 9u + 1, 1, 0};
    case 3:
    case 4:
      return {FileKind::kSegment, number % 9u - 2, 2, 0};
    case 5:
    case 6:
      return {FileKind::kState, 1, 3, static_cast<std::uint8_t>(number % 9 - 5)};
    default:
      return {FileKind::kState, 2, 4, static_cast<std::uint8_t>(number % 9 - 7)};
  }
}

inline void put_fuzz_files(std::string_view input, FakeDisk* disk) {
  std::map<std::string, std::pair<FileName, RecordBatch>> files;
  std::string_view rest = input;
  const auto each = [&rest](const auto& visit) {
    while (rest.size() >= 4) {
      const auto byte = [&rest](std::size_t at) { return static_cast<std::uint8_t>(rest[at]); };
      const std::size_t size = std::min<std::size_t>(byte(2) | byte(3) << 8, rest.size() - 4);
      visit(fuzz_file(byte(0)), byte(1), rest.substr(4, size));
      rest.remove_prefix(4 + size);
    }
  };
  each([&](const FileName& name, std::uint8_t type, std::string_view payload) {
    if (type == 0) return;
    auto& [file_name, batch] = files[name.text()];
    file_name = name;
    batch.add(static_cast<RecordType>(type), payload);
  });
  std::map<std::string, std::string> contents;
  for (auto& [text, file] : files) {
    auto& [name, batch] = file;
    batch.seal(name, 0);
    for (const iovec& part : batch.parts()) {
      contents[text].append(static_cast<const char*>(part.iov_base), part.iov_len);
    }
  }
  rest = input;
  each([&](const FileName& name, std::uint8_t type, std::string_view payload) {
    std::string& bytes = contents[name.text()];
    if (type != 0 || payload.size() < 3 || bytes.empty()) return;
    std::uint16_t offset = 0;
    std::memcpy(&offset, payload.data(), 2);
    bytes[offset % bytes.size()] = payload[2];
  });
  for (const auto& [text, bytes] : contents) {
    if (!bytes.empty()) disk->put(text, bytes);
  }
}

}  // namespace leveret::queue::store
