#include <algorithm>
#include <fmt/format.h>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands.h"

namespace leveret::ctl {
namespace {

Columns asked_columns(const Invocation& call, const Columns& known) {
  Columns columns;
  const std::string heads = fmt::to_string(fmt::join(std::span(call.words).subspan(1), ","));
  for (const std::string& head : split_words(heads, ", ")) {
    const auto at = std::find_if(known.begin(), known.end(), [&](const std::string& column) {
      return split_at(column, '=').first == head;
    });
    if (at == known.end()) throw Failure(EX_USAGE, "Info key(s) " + head + " are not supported");
    columns.push_back(*at);
  }
  return columns;
}

// `more`: columns on request; null: the command's words are no columns.
std::function<void(const Invocation&)> lister(const char* path, const char* usual,
                                              const char* more = nullptr) {
  return [=](const Invocation& call) {
    Columns columns = split_words(usual, " ");
    if (more != nullptr && call.words.size() > 1)
      columns = asked_columns(call, split_words(fmt::format("{} {}", usual, more), " "));
    // As for rabbitmqctl, a vhost that is not there has nothing.
    const bool nowhere =
        call.has("vhost") && more != nullptr && call.send("GET", "vhost-limits/{v}").status == 404;
    print_table(
        call, columns,
        nowhere ? Rows()
                : call.list(path, std::string_view(path).starts_with("users") ? EX_NOUSER
                                                                              : EX_UNAVAILABLE));
  };
}

// For rabbitmqctl, the limits of one vhost or user are one line of JSON, which Ansible parses.
void list_vhost_limits(const Invocation& call) {
  const Rows rows = call.list(call.has("global") ? "vhost-limits" : "vhost-limits/{v}");
  if (!call.as_rabbitmqctl || call.has("global") || call.option("formatter", "table") != "table")
    return print_table(call, {"vhost", "limits=value"}, rows);
  fmt::print("{}\n", rows.empty() ? "" : cell_json(rows.front(), "value"));
}

void list_user_limits(const Invocation& call) {
  const bool of_one = call.has("user");
  if (of_one && call.option("user").empty()) throw Failure(EX_USAGE, "--user is empty");
  const Rows rows = call.list(
      of_one ? "user-limits/" + percent_encode(call.option("user")) : "user-limits", EX_NOUSER);
  if (!of_one || call.option("formatter", "table") != "table")
    return print_table(call, {"user", "limits=value"}, rows);
  fmt::print("{}\n", rows.empty() ? "{}" : cell_json(rows.front(), "value"));
}

}  // namespace

Commands list_commands() {
  constexpr const char* kPolicy = "vhost name pattern apply-to definition priority";
  return {
      {"list_queues [COLUMN...]", "Timeout: {t}.0 seconds ...\nListing queues for vhost {v}",
       lister("queues/{v}", "name messages",
              "messages_ready messages_unacknowledged messages_persistent message_bytes consumers "
              "memory durable auto_delete exclusive arguments type state policy operator_policy "
              "leader messages_ram message_bytes_ready message_bytes_unacknowledged "
              "head_message_timestamp consumer_utilisation effective_policy_definition segments "
              "first_offset next_offset offset_lag")},
      {"list_exchanges [COLUMN...]", "Listing exchanges for vhost {v}",
       lister("exchanges/{v}", "name type", "durable auto_delete internal arguments policy")},
      {"list_bindings [COLUMN...]", "Listing bindings for vhost {v}",
       lister("bindings/{v}?explain=true",
              "source_name=source source_kind=source_type destination_name=destination "
              "destination_kind=destination_type routing_key arguments",
              "")},
      {"list_connections [COLUMN...]", "Listing connections",
       lister("connections", "user peer_host peer_port state",
              "pid=name name vhost channels ssl auth_mechanism client_properties connected_at "
              "recv_oct send_oct")},
      {"list_channels [COLUMN...]", "Listing channels",
       lister("channels", "pid=name user consumer_count messages_unacknowledged",
              "name number vhost confirm transactional prefetch_count messages_unconfirmed")},
      {"list_consumers [COLUMN...]", "Listing consumers in vhost {v}",
       lister("consumers/{v}",
              "queue_name=queue.name channel_pid=channel_details.name consumer_tag ack_required "
              "prefetch_count active arguments",
              "offset offset_lag")},
      {"list_vhosts [COLUMN...]", "Listing vhosts",
       lister("vhosts?disable_stats=true", "name", "description tags tracing default_queue_type")},
      {"list_users", "Listing users", lister("users", "user=name tags")},
      {"list_permissions", R"(Listing permissions for vhost "{v}")",
       lister("vhosts/{v}/permissions", "user configure write read")},
      {"list_user_permissions USER", R"(Listing permissions for user "{1}")",
       lister("users/{1}/permissions", "vhost configure write read")},
      {"list_user_topic_permissions USER", R"(Listing topic permissions for user "{1}")",
       lister("users/{1}/topic-permissions", "vhost exchange write read")},
      {"list_policies", R"(Listing policies for vhost "{v}")", lister("policies/{v}", kPolicy)},
      {"list_operator_policies", R"(Listing operator policies for vhost "{v}")",
       lister("operator-policies/{v}", kPolicy)},
      {"list_topic_permissions", R"(Listing topic permissions for vhost "{v}")",
       lister("vhosts/{v}/topic-permissions", "user exchange write read")},
      {"list_parameters", R"(Listing runtime parameters for vhost "{v}")",
       lister("parameters/shovel/{v}", "component name value")},
      {"list_global_parameters", "Listing global runtime parameters",
       lister("global-parameters", "name value")},
      {"list_vhost_limits", R"(Listing limits for vhost "{v}")", list_vhost_limits},
      {"list_user_limits", "Listing limits of users", list_user_limits},
      {"list_feature_flags", "Listing feature flags", lister("feature-flags", "name state")},
      {"list_stream_tracking QUEUE", "Listing where consumers resume",
       [](const Invocation& call) {
         print_table(call, {"consumer_tag", "offset", "offset_lag"},
                     call.get("queues/{v}/{1}").objects("positions"));
       }},
      {"attention", "Listing what needs attention, worst first",
       lister("attention", "severity vhost name text")},
      {"shovel_status", "Listing shovels",
       lister("shovels", "vhost name state src_uri dest_uri forwarded reason")},
  };
}

}  // namespace leveret::ctl
