#include "config/model/shovel_settings.h"

#include "config/model/link_keys.h"
#include "protocol/field_table.h"
#include "protocol/named_properties.h"

namespace leveret::config {
namespace {

ShovelSettings::End read_shovel_end(LinkKeys& keys, const std::string& side) {
  ShovelSettings::End end;
  end.protocol = keys.name(side + "protocol").value_or("amqp091");
  if (end.protocol != "amqp091" && end.protocol != "local")
    LinkKeys::refuse(side + "protocol", "amqp091 or local");
  end.uris = keys.uris(side + "uri");
  if (end.protocol == "local") {
    for (Url& uri : end.uris) {
      uri.scheme = "amqp";
      uri.host.clear();
      uri.port = 0;
    }
  }
  end.queue = keys.name(side + "queue");
  end.queue_arguments = keys.table(side + "queue-args");
  end.predeclared = keys.flag(side + "predeclared");
  end.exchange = keys.name(side + "exchange");
  end.key = keys.name(side + "exchange-key");
  if (end.queue == "") LinkKeys::refuse(side + "queue", "a name");
  if (end.queue && end.exchange)
    LinkKeys::refuse(side + "exchange", "left out beside " + side + "queue");
  return end;
}

std::int64_t read_delete_after(const std::optional<protocol::FieldValue>& value) {
  if (!value || value->string() == "never") return ShovelSettings::kNever;
  if (value->string() == "queue-length") return ShovelSettings::kQueueLength;
  if (value->integer().value_or(-1) < 0)
    LinkKeys::refuse("src-delete-after", "never, queue-length or a number");
  return *value->integer();
}

}  // namespace

ShovelSettings read_shovel(const ParameterDefinition& parameter) {
  const auto value = protocol::FieldTable(parameter.value).find("value");
  if (!value || !value->table()) LinkKeys::refuse("value", "an object");
  LinkKeys keys(*value->table());
  // These are the names of RabbitMQ before 3.7.
  for (const std::string key :
       {"src-prefetch-count", "src-delete-after", "src-delete-after-duration",
        "dest-add-forward-headers", "dest-add-timestamp-header", "dest-publish-properties"}) {
    keys.rename(key.substr(key.find('-') + 1), key);
  }
  ShovelSettings shovel;
  shovel.source = read_shovel_end(keys, "src-");
  shovel.destination = read_shovel_end(keys, "dest-");
  if (!shovel.source.queue && !shovel.source.exchange)
    LinkKeys::refuse("src-queue or src-exchange", "given");
  // Every mode acknowledges after the confirm, because an earlier acknowledgement loses the
  // messages that the destination refuses.
  const std::string ack_mode = keys.ack_mode("ack-mode");
  shovel.prefetch = static_cast<std::uint16_t>(keys.count("src-prefetch-count", shovel.prefetch));
  shovel.reconnect_delay = keys.seconds("reconnect-delay", shovel.reconnect_delay);
  shovel.delete_after = read_delete_after(keys.take("src-delete-after"));
  // RabbitMQ refuses this combination too.
  if (ack_mode == "no-ack" && shovel.delete_after != ShovelSettings::kNever) {
    LinkKeys::refuse("src-delete-after", "never with no-ack");
  }
  if (const auto seconds = keys.integer("src-delete-after-duration", 1, INT32_MAX))
    shovel.lifetime = std::chrono::seconds(*seconds);
  shovel.consumer_name = keys.name("src-consumer-name").value_or("");
  shovel.consumer_arguments = keys.table("src-consumer-args");
  shovel.publish_properties = keys.table("dest-publish-properties");
  protocol::BasicProperties tried;
  protocol::set_named_properties(protocol::FieldTable(shovel.publish_properties), &tried);
  // A subscription to an exchange usually gets some messages that nobody wants.
  const std::string unroutable =
      keys.name("dest-unroutable").value_or(shovel.source.queue ? "retry" : "drop");
  if (unroutable != "retry" && unroutable != "drop")
    LinkKeys::refuse("dest-unroutable", "retry or drop");
  shovel.drop_unroutable = unroutable == "drop";
  shovel.add_forward_headers = keys.flag("dest-add-forward-headers");
  shovel.add_timestamp_header = keys.flag("dest-add-timestamp-header");
  keys.finish("a shovel");
  return shovel;
}

void check_new_shovel(const ShovelSettings& shovel) {
  check_uri_hosts("src-uri", shovel.source.uris);
  check_uri_hosts("dest-uri", shovel.destination.uris);
}

std::string vhost_of(const Url& uri) {
  return uri.path.size() <= 1 ? "/" : percent_decode(uri.path.substr(1)).value_or("");
}

}  // namespace leveret::config
