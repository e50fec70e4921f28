#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/history.h"

namespace leveret::server {

using OmittedFinding = std::function<void(const Finding&)>;

// The objects that may have a finding, sorted by vhost and name. Healthy objects are not copied.
struct Suspects {
  std::vector<ConnectionState> connections;  // the blocked ones, and the consumers of `queues`
  QueueRows queues;
  std::vector<ListedExchange> exchanges;
  NodeState node;
  LossRegister::Losses losses;  // a site that is not among the rows above has been deleted
  std::size_t omitted_findings = 0;
};

// The bytes of the bodies in a queue, and of those that wait for room in it.
inline std::uint64_t backlog_bytes(const QueueState& queue) {
  return queue.bytes() + queue.depth.waiting_bytes;
}
// The Finding::weight of a queue's trouble: by severity, and then by the size of the backlog.
std::int64_t backlog_weight(Severity severity, const QueueState& queue);

// Call it from a thread that may block. A queue whose only finding cannot be among the worst `most`
// is just counted. It is ignored if shows(vhost) is false. omitted() gets those findings
// without their texts, if `most` is 0.
Suspects find_suspects(BrokerContext& node, const History& history, std::size_t most,
                       const std::function<bool(const std::string&)>& shows,
                       const OmittedFinding& omitted = nullptr);

}  // namespace leveret::server
