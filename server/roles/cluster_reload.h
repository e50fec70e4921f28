#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/reload/reloader.h"
#include "server/roles/leader_forwarder.h"

namespace leveret::server {

// Reloads all nodes of a cluster from the node that was asked. Each node checks its own file first,
// and one refusal stops all of them. Then the leader applies its file, and the others follow. An
// unreachable node is reported and left out. Any thread that may block.
class ClusterReload final : public Reloads {
 public:
  // The references must outlive this object.
  ClusterReload(Reloader& here, const LeaderForwarder& forwarder,
                std::function<replication::Status()> cluster)
      : here_(here), forwarder_(forwarder), cluster_(std::move(cluster)) {}

  std::vector<ReloadReport> reload(const ReloadRequest& request) override;
  ReloadStatus status() const override { return here_.status(); }

  // Answers a request of another node's ClusterReload.
  HttpResponse answer_node(const HttpRequest& request);
  // Whether all members have the same file as this node, and have read it after that time.
  bool all_have_read_file(std::int64_t since_ms) const;

 private:
  std::vector<ReloadReport> ask_all(const replication::Status& cluster, ReloadRequest request);
  ReloadReport ask_other(const replication::PeerStatus& node, const ReloadRequest& request,
                         const std::string& leader_digest) const;
  // Returns the body of the answer. Throws std::runtime_error.
  std::string send(const replication::PeerStatus& node, const char* method, std::string body) const;

  Reloader& here_;
  const LeaderForwarder& forwarder_;
  const std::function<replication::Status()> cluster_;
};

}  // namespace leveret::server
