#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/identity.h"

namespace leveret::cluster {

struct Member {
  static void fields(auto& self, auto& visit) {
    visit(self.id, self.name, self.address, self.votes);
  }
  bool operator==(const Member&) const = default;
  // What Environment::send() takes to reach this member there.
  std::string target_at(const std::string& where) const {
    return replication::Target{name, where}.text();
  }

  // A random number that is created with the data directory. A node that has lost its disk gets a
  // new id, and so is not a member, even if its name is the same.
  std::uint64_t id = 0;
  std::string name;
  std::string address;
  bool votes = false;  // false for a learner
  // The newest store format that it allows; 0 if that is unknown. Only the log has this field.
  std::uint32_t store_format = 0;
};

// The cluster's configuration in Raft's sense. Each log entry adds, removes, promotes or moves one
// member.
struct Members {
  static constexpr replication::Kind kKind = replication::Kind::kMembers;
  static void fields(auto& self, auto& visit) { visit(self.index, self.all); }

  // Both return null if there is no such member.
  const Member* find(std::uint64_t id) const {
    const auto at =
        std::find_if(all.begin(), all.end(), [id](const Member& it) { return it.id == id; });
    return at == all.end() ? nullptr : &*at;
  }
  const Member* find(std::string_view name) const {
    const auto at =
        std::find_if(all.begin(), all.end(), [name](const Member& it) { return it.name == name; });
    return at == all.end() ? nullptr : &*at;
  }
  std::size_t voters() const {
    return static_cast<std::size_t>(
        std::count_if(all.begin(), all.end(), [](const Member& it) { return it.votes; }));
  }

  std::uint64_t index = 0;  // the log entry that established this list
  std::vector<Member> all;
};

// The members in the log. Releases before 0.5.0 read it as Members, and write no formats.
struct LoggedMembers {
  static constexpr replication::Kind kKind = Members::kKind;
  static void fields(auto& self, auto& visit) {
    visit(self.members);
    for (auto& member : self.members.all) visit.added(member.store_format);
  }

  Members members;
};

// Records that `leveret cluster recover` has made a new cluster from one member of another.
struct Recovery {
  static void fields(auto& self, auto& visit) { visit(self.former_cluster_id, self.survivor); }
  bool operator==(const Recovery&) const = default;

  std::uint64_t former_cluster_id = 0;
  Member survivor;  // as the former cluster knew it
};

inline std::size_t majority_of(std::size_t voters) {
  return voters / 2 + 1;
}

}  // namespace leveret::cluster
