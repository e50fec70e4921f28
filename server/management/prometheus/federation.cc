#include "server/management/prometheus/federation.h"

#include <algorithm>
#include <cstdint>

namespace leveret::server {

void write_federation_metrics(Exposition& out, const std::vector<FederationLinkStatus>& links) {
  using Status = FederationLinkStatus;
  out.begin("rabbitmq_federation_links", "Federation links");
  for (const char* status : {"starting", "running", "error"}) {
    const auto count = std::count_if(
        links.begin(), links.end(), [status](const Status& link) { return link.status == status; });
    out.sample(Exposition::labels({{"status", status}}), static_cast<double>(count));
  }
  if (links.empty()) return;
  const auto by_link = [&](const char* name, const char* help,
                           std::uint64_t (*value)(const Status&)) {
    out.begin(name, help);
    for (const Status& link : links) {
      out.sample(Exposition::labels({{"vhost", link.vhost},
                                     {"upstream", link.upstream},
                                     {"type", link.is_queue ? "queue" : "exchange"},
                                     {"name", link.name},
                                     {"id", link.id}}),
                 static_cast<double>(value(link)));
    }
  };
  by_link("leveret_federation_link_up", "1 while the link is running",
          [](const Status& link) -> std::uint64_t { return link.status == "running" ? 1 : 0; });
  by_link("leveret_federation_link_messages_total", "Messages that the link has forwarded",
          [](const Status& link) { return link.forwarded; });
  by_link("leveret_federation_link_pending_messages", "Messages received and not yet confirmed",
          [](const Status& link) { return link.pending; });
}

}  // namespace leveret::server
