#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/files.h"

namespace leveret::replication {

// One change to a data directory. A batch is the bytes of some of them, one behind the other.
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
// A batch may be carried out twice. That would rename a later file of the same name, so a file
// whose name may come again is sent once more instead, as `disk` has it.
DiskFailure add_rename(Disk& disk, const std::string& from, const std::string& to,
                       std::string* batch);

// The operations point into the batch. Empty: it is malformed, or names a file that is not
// replicated.
std::optional<std::vector<Operation>> parse_batch(std::string_view batch);

}  // namespace leveret::replication
