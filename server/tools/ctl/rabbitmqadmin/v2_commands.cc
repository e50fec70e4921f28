#include "server/tools/ctl/rabbitmqadmin/v2_commands.h"

#include <array>
#include <cstdint>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

void rename_argument(AdminArguments& arguments, const char* from, const char* to) {
  if (auto entry = arguments.extract(from)) arguments[to] = std::move(entry.mapped());
}

std::int64_t number_argument(const AdminArguments& arguments, const char* name) {
  const auto number = whole_number<std::int64_t>(arguments.at(name));
  if (!number) throw Failure(1, fmt::format("'{}' is not a number", arguments.at(name)));
  return *number;
}

std::string send_v2_request(const AdminV2Call& call, const std::string& body) {
  return admin_request(call.options, call.command.method,
                       admin_path(call.command.path, call.arguments), body,
                       call.arguments.contains("idempotently"));
}

void declare_v2_queue(AdminV2Call call) {
  rename_argument(call.arguments, "type", "queue_type");
  run_admin_v2_request(std::move(call));
}

void declare_v2_stream(AdminV2Call call) {
  AdminArguments& given = call.arguments;
  const JsonFields others = parse_json_object(given["arguments"], "--arguments");
  given["arguments"] = server::json_object([&](JsonWriter& out) {
    for (const auto& [key, value] : others.all()) out.field(key, value);
    out.field("x-queue-type", "stream").field("x-max-age", given["expiration"]);
    if (given.contains("max_length_bytes"))
      out.field("x-max-length-bytes", number_argument(given, "max_length_bytes"));
    if (given.contains("stream_max_segment_size_bytes")) {
      out.field("x-stream-max-segment-size-bytes",
                number_argument(given, "stream_max_segment_size_bytes"));
    }
  });
  given["durable"] = "true";
  run_admin_v2_request(std::move(call));
}

void declare_v2_policy(AdminV2Call call) {
  rename_argument(call.arguments, "apply_to", "apply-to");
  run_admin_v2_request(std::move(call));
}

void declare_v2_user(AdminV2Call call) {
  if (call.arguments.contains("password") == call.arguments.contains("password_hash"))
    throw Failure(1, "Give either --password or --password-hash");
  run_admin_v2_request(std::move(call));
}

// Releases of v2 differ in whether this option is called --user or --username.
void run_v2_for_user(AdminV2Call call) {
  rename_argument(call.arguments, "username", "user");
  run_admin_v2_request(std::move(call));
}

bool has_all_entries(const JsonFields& table, const JsonFields& wanted) {
  for (const auto& [key, value] : wanted.all()) {
    const auto found = table.all().find(key);
    if (!found || !protocol::equivalent(*found, value)) return false;
  }
  return true;
}

// The API identifies a binding by a key that only the broker can compute from the arguments.
void delete_v2_binding(AdminV2Call call) {
  const JsonFields wanted = parse_json_object(call.arguments["arguments"], "--arguments");
  const std::string path = admin_path(call.command.path, call.arguments);
  const bool idempotently = call.arguments.contains("idempotently");
  const std::string answer = admin_request(call.options, "GET", path, "", idempotently);
  for (const JsonFields& binding : answer.empty() ? Rows() : parse_rows(answer)) {
    const JsonFields arguments = binding.object("arguments");
    if (binding.text("routing_key") != call.arguments["routing_key"] ||
        !has_all_entries(arguments, wanted) || !has_all_entries(wanted, arguments))
      continue;
    admin_request(call.options, "DELETE",
                  path + "/" + percent_encode(binding.text("properties_key")));
    return;
  }
  if (!idempotently) throw Failure(1, "There is no binding with this routing key and arguments");
}

void declare_v2_shovel(AdminV2Call call) {
  const Query text_keys{{"source_uri", "src-uri"},
                        {"source_queue", "src-queue"},
                        {"source_exchange", "src-exchange"},
                        {"source_exchange_routing_key", "src-exchange-key"},
                        {"destination_uri", "dest-uri"},
                        {"destination_queue", "dest-queue"},
                        {"destination_exchange", "dest-exchange"},
                        {"destination_exchange_routing_key", "dest-exchange-key"},
                        {"ack_mode", "ack-mode"}};
  const AdminArguments& given = call.arguments;
  const auto write_shovel = [&](JsonWriter& out) {
    for (const auto& [name, text] : given) {
      if (text_keys.contains(name)) out.field(value_or(text_keys, name), text);
      if (name == "predeclared_source" && text == "true") out.field("src-predeclared", true);
      if (name == "predeclared_destination" && text == "true") out.field("dest-predeclared", true);
      if (name == "reconnect_delay")
        out.field("reconnect-delay", number_argument(given, "reconnect_delay"));
    }
  };
  send_v2_request(call, admin_body({{"value", server::json_object(write_shovel)}}));
}

void declare_v2_upstream(AdminV2Call call) {
  const Query texts{{"uri", "uri"},
                    {"ack_mode", "ack-mode"},
                    {"exchange_name", "exchange"},
                    {"queue_name", "queue"},
                    {"queue_type", "queue-type"},
                    {"consumer_tag", "consumer-tag"},
                    {"channel_use_mode", "channel-use-mode"},
                    {"resource_cleanup_mode", "resource-cleanup-mode"}};
  const Query numbers{{"prefetch_count", "prefetch-count"},
                      {"reconnect_delay", "reconnect-delay"},
                      {"max_hops", "max-hops"},
                      {"ttl", "expires"},
                      {"message_ttl", "message-ttl"}};
  const Query flags{{"trust_user_id", "trust-user-id"}, {"bind_using_nowait", "bind-nowait"}};
  const auto write = [&](JsonWriter& out) {
    for (const auto& [name, text] : call.arguments) {
      if (texts.contains(name)) out.field(value_or(texts, name), text);
      if (numbers.contains(name))
        out.field(value_or(numbers, name), number_argument(call.arguments, name.c_str()));
      if (!flags.contains(name)) continue;
      if (text != "true" && text != "false")
        throw Failure(1, fmt::format("'{}' is neither true nor false", text));
      out.field(value_or(flags, name), text == "true");
    }
  };
  send_v2_request(call, admin_body({{"value", server::json_object(write)}}));
}

void publish_v2_message(AdminV2Call call) {
  call.arguments["payload_encoding"] = "string";
  const bool routed =
      JsonFields::parse(send_v2_request(call, admin_body(call.arguments))).flag("routed");
  if (call.options.has("quiet")) return;
  print_out("Message published {}\n", routed ? "and routed successfully" : "but NOT routed");
}

void get_v2_messages(AdminV2Call call) {
  rename_argument(call.arguments, "ack_mode", "ackmode");
  call.arguments["encoding"] = "auto";
  run_admin_v2_request(std::move(call));
}

void export_v2_definitions(AdminV2Call call) {
  const std::string text = send_v2_request(call, "");
  if (call.arguments.contains("stdout") || call.arguments["file"] == "-")
    return print_out("{}\n", text);
  write_private_file(call.arguments["file"], text);
}

void import_v2_definitions(AdminV2Call call) {
  if (call.arguments.contains("stdin") == call.arguments.contains("file"))
    throw Failure(1, "Give either --file or --stdin");
  send_v2_request(call, read_file(call.arguments.contains("stdin") ? "-" : call.arguments["file"]));
}

void run_v2_health_check(AdminV2Call call) {
  send_v2_request(call, "");
  if (!call.options.has("quiet")) print_out("health check passed\n");
}

constexpr std::string_view kV2Deletion = "name! idempotently?";
constexpr std::string_view kV2Binding =
    "source! destination-type! destination! routing-key= arguments={}";
constexpr std::string_view kV2Policy = "name! pattern! definition! apply-to=all priority=0";
constexpr std::string_view kV2PolicyColumns =
    "name vhost pattern apply_to=apply-to priority definition";
constexpr std::string_view kV2QueueColumns =
    "name vhost queue_type=type durable auto_delete exclusive arguments node state "
    "consumer_count=consumers message_count=messages "
    "unacknowledged_message_count=messages_unacknowledged policy";
constexpr std::string_view kV2ConnectionColumns =
    "name node state protocol username=user client_hostname=peer_host client_port=peer_port "
    "channel_count=channels";
constexpr std::string_view kV2BindingPath =
    "bindings/:vhost/e/:source/:destination_type/:destination";

constexpr auto kAdminV2Commands = std::to_array<AdminV2Command>({
    {"show overview", "GET", "overview", "",
     "product_name product_version rabbitmq_version cluster_name "
     "connections=object_totals.connections queues=object_totals.queues "
     "consumers=object_totals.consumers messages=queue_totals.messages"},
    {"nodes list|list nodes", "GET", "nodes", "",
     "name running uptime mem_used mem_limit mem_alarm disk_free disk_free_alarm"},
    {"queues list|list queues", "GET", "queues/:vhost", "", kV2QueueColumns},
    {"queues show|streams show", "GET", "queues/:vhost/:name", "name!", kV2QueueColumns},
    {"streams list", "GET", "queues/:vhost", "", kV2QueueColumns},
    {"queues declare|declare queue", "PUT", "queues/:vhost/:name",
     "name! type=classic durable=true auto-delete=false arguments={}", "", declare_v2_queue},
    {"streams declare|declare stream", "PUT", "queues/:vhost/:name",
     "name! expiration! max-length-bytes stream-max-segment-size-bytes arguments={}", "",
     declare_v2_stream},
    {"queues delete|delete queue|streams delete|delete stream", "DELETE", "queues/:vhost/:name",
     kV2Deletion},
    {"queues purge|purge queue", "DELETE", "queues/:vhost/:name/contents", "name!"},
    {"exchanges list|list exchanges", "GET", "exchanges/:vhost", "",
     "name vhost exchange_type=type durable auto_delete arguments"},
    {"exchanges declare|declare exchange", "PUT", "exchanges/:vhost/:name",
     "name! type=direct durable=true auto-delete=false arguments={}"},
    {"exchanges delete|delete exchange", "DELETE", "exchanges/:vhost/:name", kV2Deletion},
    {"bindings list|list bindings", "GET", "bindings", "",
     "vhost source destination destination_type routing_key arguments properties_key"},
    {"bindings declare|declare binding|exchanges bind", "POST", kV2BindingPath, kV2Binding},
    {"bindings delete|delete binding|exchanges unbind", "DELETE", kV2BindingPath,
     "source! destination-type! destination! routing-key= arguments={} idempotently?", "",
     delete_v2_binding},
    {"publish message", "POST", "exchanges/:vhost/:exchange/publish",
     "exchange= routing-key= payload= properties={}", "", publish_v2_message},
    {"get messages", "POST", "queues/:vhost/:queue/get",
     "queue! count=1 ack-mode=ack_requeue_false",
     "payload_bytes redelivered exchange routing_key message_count properties payload "
     "payload_encoding",
     get_v2_messages},
    {"vhosts list|list vhosts", "GET", "vhosts", "", "name tags description default_queue_type"},
    {"vhosts declare|declare vhost", "PUT", "vhosts/:name", "name! description default-queue-type"},
    {"vhosts delete|delete vhost", "DELETE", "vhosts/:name", kV2Deletion},
    {"vhosts enable_deletion_protection", "POST", "vhosts/:name/deletion/protection", "name!"},
    {"vhosts disable_deletion_protection", "DELETE", "vhosts/:name/deletion/protection", "name!"},
    {"vhost_limits list|list vhost_limits", "GET", "vhost-limits/:vhost", "", "vhost limits=value"},
    {"vhost_limits declare|declare vhost_limit", "PUT", "vhost-limits/:vhost/:name",
     "name! value!"},
    {"vhost_limits delete|delete vhost_limit", "DELETE", "vhost-limits/:vhost/:name", "name!"},
    {"users list|list users", "GET", "users", "", "name tags"},
    {"users declare|declare user", "PUT", "users/:name", "name! password password-hash tags=", "",
     declare_v2_user},
    {"users delete|delete user", "DELETE", "users/:name", kV2Deletion},
    {"user_limits list|list user_limits", "GET", "user-limits", "", "username=user limits=value"},
    {"user_limits declare|declare user_limit", "PUT", "user-limits/:user/:name",
     "user username name! value!", "", run_v2_for_user},
    {"user_limits delete|delete user_limit", "DELETE", "user-limits/:user/:name",
     "user username name!", "", run_v2_for_user},
    {"permissions list|list permissions|users permissions", "GET", "permissions", "",
     "user vhost configure read write"},
    {"permissions declare|declare permissions", "PUT", "permissions/:vhost/:user",
     "user username configure! read! write!", "", run_v2_for_user},
    {"permissions delete|delete permissions", "DELETE", "permissions/:vhost/:user",
     "user username idempotently?", "", run_v2_for_user},
    {"policies list|list policies", "GET", "policies", "", kV2PolicyColumns},
    {"policies list_in", "GET", "policies/:vhost", "", kV2PolicyColumns},
    {"policies declare|declare policy", "PUT", "policies/:vhost/:name", kV2Policy, "",
     declare_v2_policy},
    {"policies delete|delete policy", "DELETE", "policies/:vhost/:name", kV2Deletion},
    {"operator_policies list|list operator_policies", "GET", "operator-policies", "",
     kV2PolicyColumns},
    {"operator_policies declare|declare operator_policy", "PUT", "operator-policies/:vhost/:name",
     kV2Policy, "", declare_v2_policy},
    {"operator_policies delete|delete operator_policy", "DELETE", "operator-policies/:vhost/:name",
     kV2Deletion},
    {"parameters list_all|parameters list|list parameters", "GET", "parameters", "",
     "name vhost component value"},
    {"parameters set|declare parameter", "PUT", "parameters/:component/:vhost/:name",
     "component! name! value!"},
    {"parameters clear|delete parameter", "DELETE", "parameters/:component/:vhost/:name",
     "component! name! idempotently?"},
    {"global_parameters list", "GET", "global-parameters", "", "name value"},
    {"global_parameters set", "PUT", "global-parameters/:name", "name! value!"},
    {"global_parameters clear", "DELETE", "global-parameters/:name", kV2Deletion},
    {"shovels list_all", "GET", "shovels", "", "name vhost type state reason"},
    {"shovels list", "GET", "shovels/:vhost", "", "name vhost type state reason"},
    {"shovels declare_amqp091", "PUT", "parameters/shovel/:vhost/:name",
     "name! source-uri! destination-uri! source-queue source-exchange source-exchange-routing-key "
     "destination-queue destination-exchange destination-exchange-routing-key ack-mode=on-confirm "
     "predeclared-source predeclared-destination reconnect-delay",
     "", declare_v2_shovel},
    {"shovels delete|delete shovel", "DELETE", "parameters/shovel/:vhost/:name", kV2Deletion},
    {"federation list_all_links", "GET", "federation-links", "",
     "node vhost id uri status type name upstream error"},
    {"federation list_all_upstreams", "GET", "federation-upstreams", "",
     "name vhost uri exchange queue max_hops prefetch_count"},
    {"federation declare_upstream|federation declare_upstream_for_exchanges|"
     "federation declare_upstream_for_queues",
     "PUT", "parameters/federation-upstream/:vhost/:name",
     "name! uri! ack-mode prefetch-count reconnect-delay trust-user-id queue-name consumer-tag "
     "exchange-name queue-type max-hops ttl message-ttl resource-cleanup-mode bind-using-nowait "
     "channel-use-mode",
     "", declare_v2_upstream},
    {"federation delete_upstream", "DELETE", "parameters/federation-upstream/:vhost/:name",
     kV2Deletion},
    {"connections list|list connections", "GET", "connections", "", kV2ConnectionColumns},
    {"connections list_of_user|list user_connections|users connections", "GET",
     "connections/username/:username", "username!", "name node username=user vhost"},
    {"connections close|close connection", "DELETE", "connections/:name", kV2Deletion},
    {"connections close_of_user|close user_connections", "DELETE", "connections/username/:username",
     "username! idempotently?"},
    {"channels list|list channels", "GET", "channels", "",
     "name vhost state consumer_count prefetch_count messages_unacknowledged messages_unconfirmed"},
    {"list consumers", "GET", "consumers", "",
     "vhost=queue.vhost queue=queue.name consumer_tag active manual_ack=ack_required "
     "prefetch_count"},
    {"definitions export|export definitions", "GET", "definitions", "file=- stdout?", "",
     export_v2_definitions},
    {"definitions export_from_vhost", "GET", "definitions/:vhost", "file=- stdout?", "",
     export_v2_definitions},
    {"definitions import|import definitions", "POST", "definitions", "file stdin?", "",
     import_v2_definitions},
    {"definitions import_into_vhost", "POST", "definitions/:vhost", "file stdin?", "",
     import_v2_definitions},
    {"feature_flags list|list feature_flags", "GET", "feature-flags", "", "name state stability"},
    {"feature_flags enable", "PUT", "feature-flags/:name/enable", "name!"},
    {"health_check local_alarms", "GET", "health/checks/local-alarms", "", "", run_v2_health_check},
    {"health_check cluster_wide_alarms", "GET", "health/checks/alarms", "", "",
     run_v2_health_check},
    {"health_check node_is_quorum_critical", "GET", "health/checks/node-is-quorum-critical", "", "",
     run_v2_health_check},
    {"health_check port_listener", "GET", "health/checks/port-listener/:port", "port!", "",
     run_v2_health_check},
    {"health_check protocol_listener", "GET", "health/checks/protocol-listener/:protocol",
     "protocol!", "", run_v2_health_check},
});

}  // namespace

void run_admin_v2_request(AdminV2Call call) {
  const std::string_view method = call.command.method;
  const bool has_body = method == "PUT" || method == "POST";
  const std::string answer = send_v2_request(call, has_body ? admin_body(call.arguments) : "");
  if (call.command.columns.empty()) return;
  Rows rows = answer.starts_with('[') ? parse_rows(answer) : Rows{JsonFields::parse(answer)};
  // The API lists streams among the queues.
  if (call.command.names == "streams list")
    std::erase_if(rows, [](const JsonFields& row) { return row.text_or("type") != "stream"; });
  if (rows.empty()) return;
  Grid grid = grid_of(split_words(call.command.columns, " "), rows);
  if (call.with_borders) return print_boxes(std::move(grid));
  grid.erase(grid.begin());
  print_out("{}\n", fmt::join(aligned_lines(std::move(grid)), "\n"));
}

std::span<const AdminV2Command> admin_v2_commands() {
  return kAdminV2Commands;
}

}  // namespace leveret::ctl
