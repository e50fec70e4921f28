#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

namespace leveret::config {

// An entry of a file in RabbitMQ's format that cannot be read. The rest of that file applies.
struct SkippedEntry {
  std::string section;  // such as "queues"
  // The vhost; the name, the user or the source; and a binding's destination and routing key. A
  // part that the section does not have is empty, and one that cannot be read has no value.
  std::array<std::optional<std::string>, 4> identity;
  std::string place;                     // "FILE:LINE:COLUMN: "
  bool stands_for_last_version = false;  // see keep_last_versions()
  // Not empty: the entry was read without these keys, because they are misspelt. It applies in that
  // form unless it stands for a last version.
  std::string misspelt_keys = {};
  std::array<std::string, 4> read_as = {};  // its identity in that form
};

}  // namespace leveret::config
