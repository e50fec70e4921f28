#include "server/management/diagnosis/shovel_findings.h"

#include <map>
#include <string>

#include "server/core/queues/queue_names.h"
#include "server/links/shovels/shovel_queues.h"
#include "server/management/ui/texts.h"

namespace leveret::server {

void add_shovel_backlogs(std::vector<Finding>& all, const config::Catalog& catalog,
                         const QueueRows& queues, Shovels& shovels) {
  std::multimap<std::string, const QueueRow*> left;
  for (const QueueRow& row : queues) {
    if (is_shovel_queue(row.name()) && row.state.messages() > 0) left.emplace(row.name(), &row);
  }
  const auto add = [&all](std::string_view trouble, std::string_view kind, const ObjectName& object,
                          const QueueRow& row) {
    const auto text = [trouble, count = row.state.messages(), name = row.name()] {
      return format_text("attention." + std::string(trouble), {{"n", count}, {"name", name}});
    };
    all.push_back({Severity::kWarning, trouble, kind, object.vhost, object.name, text});
  };
  for (const auto& shovel : shovels.list()) {
    const config::ParameterDefinition& it = shovel->definition();
    while (const auto own = left.extract(shovel->own_queue())) {
      if (shovel->has_ended()) add("shovel_stopped", "shovel", {it.vhost, it.name}, *own.mapped());
    }
  }
  if (left.empty()) return;
  // No shovel is listed while the broker starts or stops.
  const ShovelQueueSet owned = ShovelQueueChanges({}, catalog).claimed;
  for (const auto& [name, row] : left) {
    if (!owned.contains({row->vhost(), name}))
      add("shovel_missing", "queue", {row->vhost(), name}, *row);
  }
}

}  // namespace leveret::server
