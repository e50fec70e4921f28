#include "server/management/diagnosis/vhost_findings.h"

#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/core/queues/home_queues.h"
#include "server/management/statistics/full_vhosts.h"
#include "server/management/ui/texts.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// The sizes and names of queues, largest first.
using QueueSizes = std::set<std::pair<std::uint64_t, std::string>, std::greater<>>;

// Fills the entries that *by_vhost has.
void find_largest_queues(const BrokerContext& node, std::map<std::string, QueueSizes>* by_vhost) {
  constexpr std::size_t kBatch = 1024;
  constexpr std::size_t kNamedMax = 3;
  const auto visit = [by_vhost](const QueueHost& host) {
    const auto at = by_vhost->find(host.identity().vhost);
    const std::uint64_t bytes = at == by_vhost->end() ? 0 : message_bytes_of(host);
    if (bytes == 0) return;
    QueueSizes& sizes = at->second;
    sizes.emplace(bytes, host.identity().name);
    if (sizes.size() > kNamedMax) sizes.erase(std::prev(sizes.end()));
  };
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    std::size_t position = 0;
    for (bool has_more = true; has_more;) {
      call_on(node.loops.at(i),
              [&](Loop& home) { has_more = queues_of(home).for_some(&position, kBatch, visit); });
    }
  }
}

std::string describe_full_vhost(const FullVhost& vhost, const QueueSizes& largest) {
  std::string text = format_text("attention.vhost_full", {{"name", vhost.name},
                                                          {"now", bytes_text(vhost.bytes)},
                                                          {"limit", bytes_text(vhost.max_bytes)}});
  if (largest.empty()) return text;
  std::vector<std::string> queues;
  for (const auto& [bytes, name] : largest)
    queues.push_back(fmt::format("{} ({})", name, bytes_text(bytes)));
  return text + " " +
         format_text("attention.largest_queues",
                     {{"n", queues.size()}, {"queues", fmt::to_string(fmt::join(queues, ", "))}});
}

}  // namespace

void add_full_vhost_findings(std::vector<Finding>& all, const BrokerContext& node) {
  const std::vector<FullVhost> full = find_full_vhosts(node);
  if (full.empty()) return;
  std::map<std::string, QueueSizes> largest;
  for (const FullVhost& vhost : full) largest.try_emplace(vhost.name);
  find_largest_queues(node, &largest);
  for (const FullVhost& vhost : full) {
    all.push_back(
        {Severity::kWarning, "vhost_full", "vhost", vhost.name, vhost.name,
         [vhost, sizes = largest[vhost.name]] { return describe_full_vhost(vhost, sizes); },
         INT64_MAX});
  }
}

}  // namespace leveret::server
