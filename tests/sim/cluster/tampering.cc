#include "tests/sim/cluster/tampering.h"

#include "server/ha/replication/files.h"

namespace leveret::sim {

using queue::store::below, queue::store::FakeDisk, replication::must;

Snapshot snapshot_of(FakeDisk& disk) {
  Snapshot files;
  for (const std::string& name : must(disk.list()))
    files[name] = must(replication::read_entire_file(disk, name));
  return files;
}

void restore_all(FakeDisk& disk, const Snapshot& snapshot) {
  for (const std::string& name : must(disk.list())) must(disk.remove(name));
  for (const auto& [name, bytes] : snapshot) disk.put(name, bytes);
  must(disk.sync_directory());
}

std::string tamper(FakeDisk& disk, const Snapshot& old, bool is_running, Random& random) {
  const std::vector<std::string> names = replication::list_replicated(disk);
  if (names.empty()) return "nothing";
  const std::string& name = names[below(random, names.size())];
  const std::string bytes = must(replication::read_entire_file(disk, name));
  switch (below(random, is_running ? 2 : 5)) {
    case 0:
      must(disk.remove(name));
      return "removes " + name;
    case 1:
      disk.put("journal-0000009999-0123456789abcdef.log", bytes);
      return "adds a journal file";
    case 2:
      disk.put(name, bytes.substr(0, below(random, bytes.size() + 1)));
      return "truncates " + name;
    case 3:
      if (old.contains(name)) disk.put(name, old.at(name));
      return "puts back " + name;
    default:
      for (const std::string& each : names) must(disk.remove(each));
      for (const auto& [each, content] : old) {
        if (replication::is_listed(each)) disk.put(each, content);
      }
      return "puts back all data files";
  }
}

}  // namespace leveret::sim
