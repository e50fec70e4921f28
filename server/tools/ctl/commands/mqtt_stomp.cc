#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

constexpr CommandOption kAllColumnsOption{"verbose", "", "Show all columns.", 'V'};

void list_mqtt_sessions(const Invocation& call) {
  column_list_handler(call.has("offline") ? "mqtt/sessions/{v}?connected=false&columns="
                                          : "mqtt/sessions/{v}?columns=")(call);
}

void list_mqtt_subscriptions(const Invocation& call) {
  if (call.words[1].empty() || call.send("GET", "mqtt/sessions/{v}/{1}").status == 404) {
    throw Failure(
        EX_UNAVAILABLE,
        printable(call.fill("No MQTT client '{1}' in vhost '{v}'. See `list_mqtt_sessions`.")));
  }
  list_handler("mqtt/sessions/{v}/{1}/subscriptions",
               "filter qos no_local retain_as_published retain_handling subscription_id")(call);
}

void list_stomp_subscriptions(const Invocation& call) {
  Invocation by_name = call;
  if (call.words[1].starts_with("session-")) {
    for (const JsonFields& row : call.list("connections?protocol=stomp&columns=name,stomp")) {
      if (row.object("stomp").text_or("session_id") == call.words[1])
        by_name.words[1] = row.text("name");
    }
  }
  list_handler("connections/{1}/stomp-subscriptions",
               "id destination ack prefetch_count queue selector")(by_name);
}

}  // namespace

CommandGroup mqtt_and_stomp_commands() {
  std::vector<Command> commands{
      {.usage = "list_mqtt_connections [COLUMN...]",
       .summary = "List the MQTT connections",
       .description = "Covers all vhosts, and includes WebSockets. RabbitMQ's columns "
                      "`retainer_pid` and `user_property` are empty.",
       .example = "list_mqtt_connections client_id user will_msg",
       .options = {kAllColumnsOption},
       .default_columns = "client_id=mqtt.client_id conn_name=name",
       .extra_columns =
           "pid=name protocol host port peer_host peer_port ssl ssl_protocol ssl_key_exchange "
           "ssl_cipher ssl_hash vhost user user_property connection_state=state "
           "ssl_login_name=mqtt.ssl_login_name recv_cnt recv_oct send_cnt send_oct send_pend "
           "clean_sess=mqtt.clean_start will_msg=mqtt.will retainer_pid exchange=mqtt.exchange "
           "prefetch=mqtt.prefetch messages_unconfirmed=mqtt.messages_unconfirmed "
           "messages_unacknowledged=mqtt.messages_unacknowledged",
       .announcement = "Listing MQTT connections",
       .run = column_list_handler("connections?protocol=mqtt&columns=")},
      {.usage = "list_mqtt_sessions [COLUMN...]",
       .summary = "List connected and offline MQTT clients",
       .description = "An offline client is listed until its session expires.",
       .example = "list_mqtt_sessions --offline",
       .options = {{"offline", "", "List only the clients that are not connected."}},
       .default_columns = "client_id connected subscriptions messages_ready",
       .extra_columns = "messages_unacknowledged persistent expiry_ms queue user=connection.user "
                        "conn_name=connection.name will_topic=connection.mqtt.will.topic",
       .announcement = "Listing MQTT sessions in vhost '{v}'",
       .run = list_mqtt_sessions},
      {.usage = "list_mqtt_subscriptions CLIENT_ID",
       .summary = "List the topic filters of an MQTT client",
       .description = "The client does not have to be connected.",
       .example = "list_mqtt_subscriptions thermostat-7",
       .announcement = "Listing subscriptions of MQTT client '{1}'",
       .run = list_mqtt_subscriptions},
      {.usage = "list_stomp_connections [COLUMN...]",
       .summary = "List the STOMP connections",
       .description = "Covers all vhosts, and includes WebSockets. RabbitMQ's column `channel` is "
                      "empty.",
       .example = "list_stomp_connections conn_name auth_login version",
       .options = {kAllColumnsOption},
       .default_columns = "session_id=stomp.session_id conn_name=name",
       .extra_columns =
           "connection=name connection_state=state channel version=stomp.version "
           "implicit_connect=stomp.implicit_connect auth_login=user auth_mechanism "
           "peer_addr=peer_host host port peer_host peer_port protocol channels channel_max "
           "frame_max client_properties ssl ssl_protocol ssl_key_exchange ssl_cipher ssl_hash",
       .announcement = "Listing STOMP connections",
       .run = column_list_handler("connections?protocol=stomp&columns=")},
      {.usage = "list_stomp_subscriptions NAME",
       .summary = "List the destinations of a STOMP connection",
       .description =
           "`NAME` is the column `session_id` or `conn_name` of `list_stomp_connections`.",
       .example = "list_stomp_subscriptions '10.0.0.7:51234 -> 10.0.0.2:61613'",
       .announcement = "Listing subscriptions of connection {1}",
       .run = list_stomp_subscriptions},
  };
  return {"MQTT and STOMP clients", std::move(commands)};
}

}  // namespace leveret::ctl
