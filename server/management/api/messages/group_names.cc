#include "server/management/api/messages/group_names.h"

#include <functional>

#include "server/core/queues/home_queues.h"
#include "server/management/diagnosis/queue_diagnosis.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

void read_groups(Call& call, const QueueRow& row,
                 const std::function<void(queue::MessageQueue&)>& read) {
  if (!row.listed.settings.group_by ||
      !call.may(row.vhost(), config::Access::kRead, "queue", row.name()))
    return;
  call.check_time();
  call_on(call.node.loops.at(row.listed.id.loop), [&](Loop& home) {
    if (QueueHost* host = queues_of(home).find(row.listed.id)) read(host->core());
  });
}

}  // namespace

std::string describe_blocked_group(Call& call, const QueueRow& row) {
  if (row.state.depth.ready == 0) return "";
  std::optional<queue::BlockedGroup> group;
  read_groups(call, row, [&](queue::MessageQueue& core) {
    if (core.selection() != nullptr) group = core.selection()->most_blocked_group();
  });
  return group ? " " + describe_group(*group) : "";
}

std::optional<std::string> group_of_unacked(Call& call, const QueueRow& row, MessageSeq seq) {
  std::optional<std::string> name;
  read_groups(call, row, [&](queue::MessageQueue& core) {
    if (core.selection() != nullptr) name = core.selection()->group_of_unacked(seq);
  });
  return name;
}

}  // namespace leveret::server
