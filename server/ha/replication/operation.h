#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/files.h"

namespace leveret::replication {

// One change to a data directory. A batch is a sequence of encoded operations.
struct Operation {
  enum class Type : std::uint8_t { kCreate, kWrite, kAllocate, kTruncate, kRemove, kRename };

  static void fields(auto& self, auto& visit) {
    visit(self.type, self.name, self.number, self.bytes);
  }

  Type type = Type::kCreate;
  std::string_view name;
  std::uint64_t number = 0;     // an offset or a size
  std::string_view bytes = {};  // what is written, or the new name
};

void add_operation(const Operation& operation, std::string* batch);
void add_write(std::string_view name, std::uint64_t offset, std::span<const iovec> parts,
               std::string* batch);
// A batch may be applied twice, and a repeated rename could then hit a later file of the same name.
// So if the name `from` can be reused, the rename is encoded as a copy of the file's content on
// `disk`.
DiskFailure add_rename(Disk& disk, const std::string& from, const std::string& to,
                       std::string* batch);

// The operations point into the batch. Returns nothing if the batch is malformed, or if it names a
// file that is not replicated.
std::optional<std::vector<Operation>> parse_batch(std::string_view batch);

}  // namespace leveret::replication
