#pragma once

#include <cstdint>
#include <string>

#include "config/metadata/metadata_schema.h"

namespace leveret::config {

struct Salvaged {
  Meta meta;  // the newest found; version 0: none
  Contents contents;
};

// Every row of our tables whose checksum is right, wherever it is in a damaged SQLite file and its
// write-ahead log, without asking SQLite: one bad page costs the rows on it and no others. Takes
// any bytes; throws DatabaseError if the file cannot be read.
Salvaged salvage_file(const std::string& path);
// The same from memory. `log` is the write-ahead log; empty: none.
Salvaged salvage(std::string_view file, std::string_view log);

// The newest generation in the write-ahead log of the file at `path`, including the transactions
// that SQLite drops behind a damaged frame. Returns 0 if there is none.
std::int64_t newest_generation_in_log(const std::string& path);

}  // namespace leveret::config
