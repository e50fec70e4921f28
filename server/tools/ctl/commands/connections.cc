#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"

namespace leveret::ctl {
namespace {

void close_all_connections(const Invocation& call) {
  if (!call.has("global")) return delete_handler("vhosts/{v}/connections?reason={1}")(call);
  for (const JsonFields& vhost : call.list("vhosts?disable_stats=true"))
    call.ask("DELETE", "vhosts/" + percent_encode(vhost.text("name")) + "/connections?reason={1}");
}

}  // namespace

CommandGroup connection_commands() {
  std::vector<Command> commands{
      {.usage = "list_connections [COLUMN...]",
       .summary = "List the client connections",
       .description = "Covers all vhosts. `close_connection` takes the value of the column `name`.",
       .example = "list_connections name user state",
       .default_columns = "user peer_host peer_port state",
       .extra_columns =
           "pid=name name vhost channels ssl auth_mechanism client_properties connected_at "
           "recv_oct send_oct protocol user_provided_name container_id",
       .announcement = "Listing connections",
       .run = column_list_handler("connections")},
      {.usage = "list_channels [COLUMN...]",
       .summary = "List the open channels",
       .description = "Covers all vhosts.",
       .example = "list_channels name prefetch_count messages_unacknowledged",
       .default_columns = "pid=name user consumer_count messages_unacknowledged",
       .extra_columns =
           "name number vhost confirm transactional prefetch_count messages_unconfirmed",
       .announcement = "Listing channels",
       .run = column_list_handler("channels")},
      {.usage = "list_consumers [COLUMN...]",
       .summary = "List the consumers of a vhost",
       .description =
           "The columns `offset` and `offset_lag` apply to streams, and `credit` to AMQP 1.0.",
       .example = "list_consumers -p shop",
       .default_columns =
           "queue_name=queue.name channel_pid=channel_details.name consumer_tag ack_required "
           "prefetch_count active arguments",
       .extra_columns = "offset offset_lag credit",
       .announcement = "Listing consumers in vhost {v}",
       .run = column_list_handler("consumers/{v}")},
      {.usage = "close_connection NAME REASON",
       .summary = "Close one connection",
       .description = "The client receives the reason. Its unacked messages are requeued.",
       .example = "close_connection '10.0.0.7:51234 -> 10.0.0.2:5672' 'stuck consumer'",
       .announcement = "Closing connection {1}",
       .run = delete_handler("connections/{1}?reason={2}")},
      {.usage = "close_all_user_connections USER REASON",
       .summary = "Close all connections of a user",
       .description = "The user can connect again.",
       .example = "close_all_user_connections app 'password changed'",
       .announcement = "Closing connections of user {1}",
       .run = delete_handler("connections/username/{1}?reason={2}")},
      {.usage = "close_all_connections REASON",
       .summary = "Close all connections of a vhost",
       .description = "The clients receive the reason.",
       .example = "close_all_connections -p shop maintenance",
       .options = {{"global", "", "Close the connections of all vhosts."}},
       .announcement = "Closing connections",
       .run = close_all_connections},
  };
  return {"Connections", std::move(commands)};
}

}  // namespace leveret::ctl
