#include "server/management/diagnosis/resource_findings.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "config/model/vhost_limits.h"
#include "server/core/control/control.h"
#include "server/management/ui/texts.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

void add_findings_of_kind(std::vector<Finding>& all, const Vhost& vhost, const HeldKind& row) {
  const ObjectAccount& account = *vhost.account;
  const std::int64_t limit = account.limit(row.kind);
  if (limit >= 0 && account.exceeds_limit(row.kind, vhost.count_of(row.kind) + 1)) {
    const std::string key =
        std::ranges::find(config::kVhostLimitKeys, row.limit, &config::VhostLimitKey::member)
            ->yaml_key;
    const auto text = [key, limit, objects = count_text(row.kind, vhost.count_of(row.kind))] {
      return format_text("attention.vhost_limit",
                         {{"objects", objects}, {"key", key}, {"limit", limit}});
    };
    // A limit of 0 closes a vhost on purpose.
    all.push_back({limit == 0 ? Severity::kNotice : Severity::kWarning, "vhost_limit", "limit",
                   vhost.name, key, text, INT64_MAX - 1});
  }
  if (account.is_at_ceiling(row.kind)) {
    const auto text = [objects = count_text(row.kind, account.count(row.kind)),
                       size = bytes_text(account.bytes(row.kind))] {
      return format_text("attention.objects_refused", {{"objects", objects}, {"size", size}});
    };
    all.push_back({Severity::kWarning, "objects_refused", "limit", vhost.name, "memory_watermark",
                   text, INT64_MAX});
  }
}

}  // namespace

std::string holders_text(const BrokerContext& node, Resource resource, const Viewer& viewer) {
  std::vector<Holder> of_loops;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [&](Loop& loop) {
      std::ranges::move(holders_on(loop, resource), std::back_inserter(of_loops));
    });
  }
  const std::vector<Holder> largest =
      largest_holders(of_loops, resource, node.loops.control().part<Control>().accounts);
  const bool is_memory = resource == Resource::kMemory;
  if (largest.empty())
    return " " + format_text(is_memory ? "attention.no_memory_holder" : "attention.no_disk_holder");
  constexpr std::array kAdvice{"attention.held_objects", "attention.held_transactions",
                               "attention.held_output", "attention.held_unacked",
                               "attention.held_messages"};
  return " " +
         format_text("attention.holders",
                     {{"holders", describe_holders(largest, viewer, bytes_text)}}) +
         " " +
         format_text(is_memory ? kAdvice.at(static_cast<std::size_t>(largest.front().kind))
                               : "attention.held_on_disk");
}

void add_vhost_limit_findings(std::vector<Finding>& all, const BrokerContext& node) {
  call_on(node.loops.control(), [&all](Loop& loop) {
    for (const auto& [name, vhost] : loop.part<Control>().vhosts.all()) {
      for (const HeldKind& row : kHeldKinds) add_findings_of_kind(all, *vhost, row);
    }
  });
}

}  // namespace leveret::server
