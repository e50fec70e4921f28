#pragma once

#include <cstdint>
#include <string>

#include "queue/store/disk/disk.h"

namespace leveret::queue::store {

// Version of the whole data directory, in its file FORMAT. It rises when an older Leveret would
// misread a directory of a newer one.
constexpr std::uint32_t kDirectoryFormat = 1;
// That of a warm copy and of a node of a cluster: the same files, but a log has what they lack.
constexpr std::uint32_t kReplicaFormat = 2;

// "Leveret data directory", "format N" and a checksum of both, a line each.
std::string format_file_text(std::uint32_t version);

struct FormatCheck {
  std::string refusal;  // why the directory must be left alone; empty: it may be used
  std::string notice;   // what was wrong and has been repaired; empty: nothing
};

// Reads FORMAT, or writes it where it is missing. A damaged one is replaced and kept as
// FORMAT.damaged: damage must not keep the broker from starting, and every other file has a version
// of its own.
FormatCheck check_format_file(Disk& disk);

// Whole or not at all, whenever the power goes.
DiskFailure write_format_file(Disk& disk, std::uint32_t version);

constexpr const char* kFormatFileName = "FORMAT";
// The same, but changes nothing: `notice` says what is wrong with it. A directory without any other
// file needs none.
FormatCheck inspect_format_file(Disk& disk);

}  // namespace leveret::queue::store
