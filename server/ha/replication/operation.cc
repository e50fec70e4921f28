#include "server/ha/replication/operation.h"

#include "server/ha/replication/wire.h"

namespace leveret::replication {

void add_operation(const Operation& operation, std::string* batch) {
  Encoder{*batch}(operation);
}

void add_write(std::string_view name, std::uint64_t offset, std::span<const iovec> parts,
               std::string* batch) {
  std::uint64_t size = 0;
  for (const iovec& part : parts) size += part.iov_len;
  Encoder{*batch}(Operation::Type::kWrite, name, offset, size);
  batch->reserve(batch->size() + size);
  for (const iovec& part : parts)
    batch->append(static_cast<const char*>(part.iov_base), part.iov_len);
}

DiskFailure add_rename(Disk& disk, const std::string& from, const std::string& to,
                       std::string* batch) {
  using enum Operation::Type;
  if (is_unique(from)) {
    add_operation({kRename, from, 0, to}, batch);
    return std::nullopt;
  }
  const auto content = read_entire_file(disk, from);
  if (!content) return content.error();
  add_operation({kCreate, to}, batch);
  add_operation({kWrite, to, 0, *content}, batch);
  add_operation({kRemove, from}, batch);
  return std::nullopt;
}

std::optional<std::vector<Operation>> parse_batch(std::string_view batch) {
  std::vector<Operation> operations;
  for (Decoder decoder(batch); !decoder.at_end();) {
    Operation& next = operations.emplace_back();
    decoder(next);
    if (!decoder.ok() || next.type > Operation::Type::kRename || !is_replicated(next.name) ||
        (next.type == Operation::Type::kRename && !is_replicated(next.bytes)))
      return std::nullopt;
  }
  return operations;
}

}  // namespace leveret::replication
