#include "config/model/shovel_settings.h"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <map>
#include <utility>

#include "protocol/field_table.h"
#include "protocol/named_properties.h"

namespace leveret::config {
namespace {

// Removes each key that is read, so that the remaining keys are the unknown ones.
class ShovelKeys {
 public:
  explicit ShovelKeys(protocol::FieldTable table) {
    for (const auto& [key, value] : table) left_.emplace(key, value);
    // These are the names of RabbitMQ before 3.7.
    for (const std::string key :
         {"src-prefetch-count", "src-delete-after", "dest-add-forward-headers",
          "dest-add-timestamp-header", "dest-publish-properties"}) {
      if (const auto old = take(key.substr(key.find('-') + 1))) left_.emplace(key, *old);
    }
  }

  [[noreturn]] static void refuse(const std::string& key, const std::string& expected) {
    throw std::invalid_argument(key + " should be " + expected);
  }
  std::optional<protocol::FieldValue> take(const std::string& key) {
    const auto node = left_.extract(key);
    return node && !node.mapped().is_void() ? std::optional(node.mapped()) : std::nullopt;
  }
  std::optional<std::string> name(const std::string& key) {
    const auto value = take(key);
    if (!value) return std::nullopt;
    if (!value->string() || value->payload.size() > UINT8_MAX)
      refuse(key, "text of at most 255 bytes");
    return std::string(value->payload);
  }
  bool flag(const std::string& key) {
    const auto value = take(key);
    if (value && !value->boolean()) refuse(key, "true or false");
    return value && *value->boolean();
  }
  std::int64_t count(const std::string& key, std::int64_t otherwise) {
    const auto value = take(key);
    const std::int64_t given = value ? value->integer().value_or(-1) : otherwise;
    if (given < 0 || given > UINT16_MAX) refuse(key, "a number from 0 to 65535");
    return given;
  }
  std::string table(const std::string& key) {
    const auto value = take(key);
    if (value && !value->table() && !value->payload.empty()) refuse(key, "an object");
    return value ? std::string(value->payload) : "";
  }
  void finish() const {
    if (!left_.empty())
      throw std::invalid_argument("'" + left_.begin()->first + "' is no key of a shovel");
  }

 private:
  std::map<std::string, protocol::FieldValue> left_;
};

ShovelSettings::End read_shovel_end(ShovelKeys& keys, const std::string& side) {
  ShovelSettings::End end;
  end.protocol = keys.name(side + "protocol").value_or("amqp091");
  if (end.protocol != "amqp091" && end.protocol != "local")
    ShovelKeys::refuse(side + "protocol", "amqp091 or local");
  const auto add_uri = [&](const protocol::FieldValue& text) {
    auto uri = parse_url(text.string().value_or(""));
    if (uri) {
      for (char& c : uri->scheme)
        c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    }
    if (!uri || (uri->scheme != "amqp" && uri->scheme != "amqps") ||
        vhost_of(*uri).size() > UINT8_MAX) {
      ShovelKeys::refuse(side + "uri", "an AMQP URI, or a list of them");
    }
    if (end.protocol == "local") {
      uri->scheme = "amqp";
      uri->host.clear();
      uri->port = 0;
    }
    end.uris.push_back(std::move(*uri));
  };
  const protocol::FieldValue uris = keys.take(side + "uri").value_or(protocol::FieldValue());
  for (const auto& uri : uris.array().value_or(protocol::FieldArray())) add_uri(uri);
  if (end.uris.empty()) add_uri(uris);
  end.queue = keys.name(side + "queue");
  end.queue_arguments = keys.table(side + "queue-args");
  end.predeclared = keys.flag(side + "predeclared");
  end.exchange = keys.name(side + "exchange");
  end.key = keys.name(side + "exchange-key");
  if (end.queue == "") ShovelKeys::refuse(side + "queue", "a name");
  if (end.queue && end.exchange)
    ShovelKeys::refuse(side + "exchange", "left out beside " + side + "queue");
  return end;
}

std::int64_t read_delete_after(const std::optional<protocol::FieldValue>& value) {
  if (!value || value->string() == "never") return ShovelSettings::kNever;
  if (value->string() == "queue-length") return ShovelSettings::kQueueLength;
  if (value->integer().value_or(-1) < 0)
    ShovelKeys::refuse("src-delete-after", "never, queue-length or a number");
  return *value->integer();
}

std::chrono::milliseconds read_reconnect_delay(const protocol::FieldValue& value) {
  constexpr double kYearSeconds = 365.0 * 86'400;
  const double seconds = value.number().value_or(-1);
  if (std::isnan(seconds) || seconds < 0)
    ShovelKeys::refuse("reconnect-delay", "a number of seconds, 0 or more");
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::duration<double>(std::min(seconds, kYearSeconds)));
}

}  // namespace

ShovelSettings read_shovel(const ParameterDefinition& parameter) {
  const auto value = protocol::FieldTable(parameter.value).find("value");
  if (!value || !value->table()) ShovelKeys::refuse("value", "an object");
  ShovelKeys keys(*value->table());
  ShovelSettings shovel;
  shovel.source = read_shovel_end(keys, "src-");
  shovel.destination = read_shovel_end(keys, "dest-");
  if (!shovel.source.queue && !shovel.source.exchange)
    ShovelKeys::refuse("src-queue or src-exchange", "given");
  // Every mode acknowledges after the confirm, because an earlier acknowledgement loses the
  // messages that the destination refuses.
  const std::string ack_mode = keys.name("ack-mode").value_or("on-confirm");
  if (ack_mode != "on-confirm" && ack_mode != "on-publish" && ack_mode != "no-ack")
    ShovelKeys::refuse("ack-mode", "on-confirm, on-publish or no-ack");
  shovel.prefetch = static_cast<std::uint16_t>(keys.count("src-prefetch-count", shovel.prefetch));
  if (const auto delay = keys.take("reconnect-delay"))
    shovel.reconnect_delay = read_reconnect_delay(*delay);
  shovel.delete_after = read_delete_after(keys.take("src-delete-after"));
  // RabbitMQ refuses this combination too.
  if (ack_mode == "no-ack" && shovel.delete_after != ShovelSettings::kNever) {
    ShovelKeys::refuse("src-delete-after", "never with no-ack");
  }
  shovel.consumer_arguments = keys.table("src-consumer-args");
  shovel.publish_properties = keys.table("dest-publish-properties");
  protocol::BasicProperties tried;
  protocol::set_named_properties(protocol::FieldTable(shovel.publish_properties), &tried);
  // A subscription to an exchange usually gets some messages that nobody wants.
  const std::string unroutable =
      keys.name("dest-unroutable").value_or(shovel.source.queue ? "retry" : "drop");
  if (unroutable != "retry" && unroutable != "drop")
    ShovelKeys::refuse("dest-unroutable", "retry or drop");
  shovel.drop_unroutable = unroutable == "drop";
  shovel.add_forward_headers = keys.flag("dest-add-forward-headers");
  shovel.add_timestamp_header = keys.flag("dest-add-timestamp-header");
  keys.finish();
  return shovel;
}

void check_new_shovel(const ShovelSettings& shovel) {
  const auto lacks_host = [](const Url& uri) {
    return uri.host.empty() && (uri.port != 0 || uri.scheme == "amqps");
  };
  const auto check = [&](const char* key, const ShovelSettings::End& end) {
    if (std::any_of(end.uris.begin(), end.uris.end(), lacks_host))
      ShovelKeys::refuse(key, "a URI with a host, or amqp:// without a port for this broker");
  };
  check("src-uri", shovel.source);
  check("dest-uri", shovel.destination);
}

std::string vhost_of(const Url& uri) {
  return uri.path.size() <= 1 ? "/" : percent_decode(uri.path.substr(1)).value_or("");
}

}  // namespace leveret::config
