#include "server/ha/replication/identity.h"

#include <algorithm>

namespace leveret::replication {

Target Target::parse(std::string_view text) {
  const std::size_t at = text.find('@');
  if (at == text.npos) return {"", std::string(text)};
  return {std::string(text.substr(0, at)), std::string(text.substr(at + 1))};
}

Admission admit(const Identity& own, const Identity& wanted) {
  using enum Admission;
  if (wanted.cluster.empty()) return kAccepted;
  const bool has_name = wanted.cluster == own.cluster;
  const bool has_id = wanted.cluster_id == own.cluster_id;
  // A former member or standby must learn of the recovery, from whichever node it reaches.
  if (has_name && std::ranges::count(own.former_ids, wanted.cluster_id) > 0) return kAccepted;
  if (wanted.node.empty()) {
    // A standby may follow any machine with its data. A single broker gets another id when it loses
    // its data, and the standby must learn of that.
    const bool is_source = has_name && (own.node.empty() || wanted.cluster_id == 0);
    return has_id || is_source ? kAccepted : kOtherCluster;
  }
  if (!has_name) return kOtherCluster;
  if (!has_id && own.cluster_id != 0 && wanted.cluster_id != 0) return kOtherCluster;
  return wanted.node == own.node ? kAccepted : kOtherNode;
}

}  // namespace leveret::replication
