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
  const bool has_name = wanted.cluster.empty() || wanted.cluster == own.cluster;
  const bool has_id = wanted.cluster_id == own.cluster_id;
  // A standby may follow any node with data. Its source gets another name in a new container. The
  // source gets another id when it loses its data, and the standby must learn of that.
  if (wanted.node.empty()) {
    if (!has_name && !has_id) return kOtherCluster;
    return own.cluster_id == 0 && !has_id ? kOtherNode : kAccepted;
  }
  if (!has_name) return kOtherCluster;
  // A former member must learn of the recovery, from whichever node it reaches.
  if (std::ranges::count(own.former_ids, wanted.cluster_id) > 0) return kAccepted;
  if (!has_id && own.cluster_id != 0 && wanted.cluster_id != 0) return kOtherCluster;
  return wanted.node == own.node ? kAccepted : kOtherNode;
}

}  // namespace leveret::replication
