#include "config/yaml/yaml_settings.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

namespace leveret::config {

namespace {

constexpr std::int64_t kUint32Max = 4294967295;
constexpr std::int64_t kYearMs = 31'536'000'000;

LogLevel read_level(const YamlValue& value) {
  constexpr auto kNames = std::span(yaml_keys::kLogLevels).first<5>();
  if (same_spelling(value.node().text, "warn")) return LogLevel::kWarning;
  return static_cast<LogLevel>(value.choice(kNames));
}

LogSettings read_logging(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kLogging);
  LogSettings result;
  if (const auto level = fields.find("level")) result.level = read_level(*level);
  if (const auto file = fields.find("file")) result.file = file->path();
  if (const auto file = fields.find("audit_file")) result.audit_file = file->path();
  if (const auto format = fields.find("format")) {
    result.json = format->choice(yaml_keys::kLogFormats) == 1;
  }
  if (const auto format = fields.find("console"))
    result.console = static_cast<LogSettings::Console>(format->choice(yaml_keys::kLogFormats));
  result.repeats =
      static_cast<std::uint32_t>(fields.limit_or("repeats", result.repeats, 0, kUint32Max));
  if (const auto given = fields.find("areas")) {
    const YamlFields areas(*given, yaml_keys::kAreas);
    for (std::size_t i = 0; i < kLogAreas.size(); ++i) {
      if (const auto level = areas.find(kLogAreas[i]))
        result.areas[static_cast<LogArea>(i)] = read_level(*level);
    }
  }
  return result;
}

std::vector<Listener> read_listeners_with(bool has_tls, const YamlValue& value,
                                          std::uint16_t port) {
  std::vector<Listener> listeners = read_listeners(value, port);
  for (const Listener& listener : listeners) {
    if (listener.tls && !has_tls)
      value.fail("asks for TLS; expected a section `tls` with certificate and key");
  }
  return listeners;
}

HttpSettings read_http(const YamlValue& value, std::uint16_t usual_port, bool has_tls) {
  HttpSettings result;
  if (value.node().kind == YamlNode::Kind::kScalar) {
    result.enabled = !value.is_off() && value.boolean();
    return result;
  }
  const YamlFields fields(value, yaml_keys::kHttp);
  for (const char* key : {"basic_auth", "session_timeout"}) {
    if (usual_port == kMetricsPort && fields.find(key))
      fields.require(key).fail(
          "does not apply to metrics, which have no login; expected it under management");
  }
  if (const auto misplaced = fields.find(usual_port == kMetricsPort ? "path_prefix" : "per_object"))
    misplaced->fail(
        "is in the wrong section; expected management.path_prefix or metrics.per_object");
  if (const auto prefix = fields.find("path_prefix"))
    result.path_prefix = split_words(prefix->short_text(), "/");
  result.per_object = fields.boolean_or("per_object", false);
  result.basic_auth = fields.boolean_or("basic_auth", true);
  if (const auto timeout = fields.find("session_timeout")) {
    result.session_timeout_ms = timeout->duration_ms(kYearMs, /*bare_unit_ms=*/0);
    if (result.session_timeout_ms < 1000) timeout->fail_expected("a duration of at least 1s");
  }
  if (const auto tls = fields.find("tls")) result.tls = read_tls(*tls);
  if (const auto port = fields.find("port")) result.port = port->integer(0, UINT16_MAX);
  if (const auto listeners = fields.find("listeners")) {
    if (result.port) listeners->fail("is set together with port; expected one of the two");
    result.listeners = read_listeners_with(has_tls || result.tls, *listeners, usual_port);
    result.enabled = !result.listeners.empty();
  } else if (result.tls) {
    value.fail("has tls and no listener for it; expected listeners with `tls: true`");
  }
  if (const auto size = fields.find("max_body")) result.max_body = size->size(1024, 1U << 30);
  if (const auto timeout = fields.find("timeout")) {
    result.timeout_ms = timeout->duration_ms(3600000, /*bare_unit_ms=*/0);
    if (result.timeout_ms == 0) timeout->fail_expected("a duration above 0");
  }
  if (const auto origins = fields.find("allowed_origins"))
    result.allowed_origins = origins->names();
  return result;
}

Durability read_durability(const YamlValue& value) {
  constexpr const char* kExpected = "fsync, os or {interval: 200ms}";
  // A longer interval gains nothing, because the kernel writes the data earlier by itself.
  constexpr std::int64_t kIntervalMaxMs = 60000;
  Durability result;
  if (value.node().kind == YamlNode::Kind::kMap) {
    const YamlValue interval = YamlFields(value, yaml_keys::kDurability).require("interval");
    result.mode = Durability::Mode::kInterval;
    result.interval_ms = interval.duration_ms(kIntervalMaxMs, /*bare_unit_ms=*/0);
    if (result.interval_ms == 0) interval.fail_expected("a duration above 0, or fsync instead");
    return result;
  }
  if (value.node().kind != YamlNode::Kind::kScalar) value.fail_expected(kExpected);
  if (same_spelling(value.text(), "os")) {
    result.mode = Durability::Mode::kOs;
  } else if (!same_spelling(value.text(), "fsync")) {
    value.fail_expected(kExpected);
  }
  return result;
}

// Reads a fraction of the memory (at most 1), or a size.
void read_memory_watermark(const YamlValue& value, Limits* out) {
  constexpr const char* kExpected = "a share above 0, at most 1, or a size such as 2GiB";
  // An integer up to this value is refused: it is too small for a size, and probably lacks a %
  // sign.
  constexpr double kPercentMax = 100;
  const std::string text = value.text();
  const auto share = parse_share(text);
  if (share && *share <= 1) {
    if (*share == 0) value.fail_expected(kExpected);
    out->memory_watermark = *share;
    return;
  }
  if (share && *share <= kPercentMax && text.find_first_of(".%") == text.npos) {
    value.fail_expected(std::string(kExpected) + "; did you mean " + text + "%?");
  }
  if (!parse_size(text)) value.fail_expected(kExpected);
  out->memory_watermark_bytes = value.size(1, INT64_MAX);
}

// Reads a size, or {relative: N} for N times the memory.
void read_disk_free_limit(const YamlValue& value, Limits* out) {
  if (value.node().kind != YamlNode::Kind::kMap) {
    out->disk_free_limit = value.size(0, INT64_MAX);
    return;
  }
  const YamlValue relative = YamlFields(value, yaml_keys::kRelativeLimit).require("relative");
  const auto times = parse_share(relative.text());
  if (!times || !(*times > 0 && *times <= 1000)) {
    relative.fail_expected("a number above 0, at most 1000, as a multiple of the memory size");
  }
  out->disk_free_relative = times;
}

Limits read_limits(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kLimits);
  Limits result;
  if (const auto size = fields.find("frame_max")) {
    result.frame_max = static_cast<std::uint32_t>(
        size->size(protocol::kFrameMin, std::uint64_t{protocol::kFrameMaxDefault} * 16));
  }
  result.channel_max =
      static_cast<std::uint16_t>(fields.integer_or("channel_max", result.channel_max, 1, 65535));
  if (const auto heartbeat = fields.find("heartbeat")) {
    // A number without a unit means seconds, as in RabbitMQ.
    const std::int64_t ms =
        heartbeat->is_off() ? 0 : heartbeat->duration_ms(65535000, /*bare_unit_ms=*/1000);
    if (ms % 1000 != 0) heartbeat->fail_expected("whole seconds");
    result.heartbeat_s = static_cast<std::uint16_t>(ms / 1000);
  }
  if (const auto timeout = fields.find("handshake_timeout")) {
    result.handshake_timeout_ms = timeout->duration_ms(3600000, /*bare_unit_ms=*/1);
    if (result.handshake_timeout_ms == 0) timeout->fail_expected("a duration above 0");
  }
  if (const auto interval = fields.find("read_interval")) {
    result.read_interval_ms = interval->duration_ms(10, /*bare_unit_ms=*/1);
  }
  if (const auto size = fields.find("max_message_size")) {
    result.max_message_size = size->size(1, protocol::kBodySizeMax);
  }
  result.connection_max = static_cast<std::uint32_t>(
      fields.limit_or("connection_max", result.connection_max, 0, kUint32Max));
  result.consumers_per_channel = static_cast<std::uint32_t>(
      fields.limit_or("consumers_per_channel", result.consumers_per_channel, 0, kUint32Max));
  if (const auto timeout = fields.find("consumer_timeout");
      timeout && !timeout->is_off() && !timeout->is_unlimited()) {
    result.consumer_timeout_ms = timeout->duration_ms(1000 * kYearMs, /*bare_unit_ms=*/1);
  }
  if (const auto watermark = fields.find("memory_watermark")) {
    ConfigCheck::attempt([&] { read_memory_watermark(*watermark, &result); });
  }
  if (const auto limit = fields.find("disk_free_limit")) {
    read_disk_free_limit(*limit, &result);
  }
  if (const auto size = fields.find("paging_budget")) {
    // With a budget below a page or two, every message would move to the disk and back.
    result.paging_budget_bytes = size->size(1048576, INT64_MAX);
  }
  if (const auto size = fields.find("output_buffer")) {
    // A buffer below one small frame would stop every consumer. One above 1 GiB would limit
    // nothing.
    result.output_buffer_bytes =
        static_cast<std::uint32_t>(size->size(protocol::kFrameMin, 1073741824));
  }
  result.gather_max =
      static_cast<std::uint32_t>(fields.integer_or("gather_max", result.gather_max, 1, kUint32Max));
  if (const auto size = fields.find("gather_memory")) {
    // A smaller limit would leave room for hardly any gather.
    result.gather_memory_bytes = size->size(65536, INT64_MAX);
  }
  return result;
}

Compatibility read_compatibility(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kCompatibility);
  Compatibility result;
  if (const auto version = fields.find("rabbitmq_version")) {
    const std::string text = version->name();
    if (text.find_first_not_of("0123456789.") != text.npos ||
        std::count(text.begin(), text.end(), '.') != 2 || split_words(text, ".").size() != 3)
      version->fail_expected("a version such as 3.13.7");
    result.rabbitmq_version = text;
  }
  if (const auto closes = fields.find("unknown_exchange_type")) {
    result.unknown_exchange_type_closes_channel =
        closes->choice(yaml_keys::kUnknownTypeAnswers) == 1;
  }
  if (const auto quorum = fields.find("quorum_queues")) {
    result.rabbitmq4_quorum_queues = quorum->choice(yaml_keys::kQuorumVersions) == 1;
  }
  if (const auto drops = fields.find("overflow_drops")) {
    constexpr std::array kDrops = {OverflowDrops::kLowestPriority, OverflowDrops::kHighestPriority};
    result.overflow_drops = kDrops[drops->choice(yaml_keys::kDroppedPriorities)];
  }
  return result;
}

EventExchangeSettings read_event_exchange(const YamlValue& value) {
  if (value.node().kind != YamlNode::Kind::kMap) return {.enabled = value.boolean()};
  const YamlFields fields(value, yaml_keys::kEvents);
  EventExchangeSettings result{.enabled = fields.boolean_or("enabled", true)};
  if (const auto vhost = fields.find("vhost")) result.vhost = vhost->name();
  return result;
}

DiscardedSettings read_discarded(const YamlValue& value) {
  DiscardedSettings result{.max_bytes = std::uint64_t{1} << 30, .max_age_ms = 86'400'000};
  if (value.node().kind != YamlNode::Kind::kMap)
    return value.boolean() ? result : DiscardedSettings();
  const YamlFields fields(value, yaml_keys::kDiscarded);
  if (const auto bytes = fields.find("max_bytes"))
    result.max_bytes = bytes->size(1024, std::uint64_t{1} << 50);
  if (const auto age = fields.find("max_age")) {
    result.max_age_ms = age->is_unlimited() ? 0 : age->duration_ms(kExpiryMaxMs, 0);
    if (result.max_age_ms == 0 && !age->is_unlimited())
      age->fail_expected("a duration such as 24h, or unlimited");
  }
  return result;
}

void read_shutdown(const YamlValue& value, Settings* settings) {
  constexpr std::int64_t kDrainMaxMs = 300'000;
  const YamlFields fields(value, yaml_keys::kShutdown);
  if (const auto drain = fields.find("drain"))
    settings->drain_ms = drain->duration_ms(kDrainMaxMs, 0);
}

std::vector<IpNetwork> read_trusted_proxies(const YamlValue& value) {
  constexpr const char* kExpected = "IP addresses or networks, such as 10.0.0.0/8";
  std::vector<IpNetwork> networks;
  for (const std::string& text : value.names()) {
    const auto network = IpNetwork::parse(text);
    if (!network) value.fail_expected(kExpected);
    networks.push_back(*network);
  }
  if (networks.empty()) value.fail(std::string("is empty; expected ") + kExpected);
  return networks;
}

MessageStamps::Mode read_stamp_mode(const std::optional<YamlValue>& value) {
  return static_cast<MessageStamps::Mode>(value ? value->choice(yaml_keys::kStampModes) : 0);
}

}  // namespace

Settings read_settings(const YamlFields& top) {
  Settings result;
  if (const auto tls = top.find("tls")) ConfigCheck::attempt([&] { result.tls = read_tls(*tls); });
  if (const auto auth = top.find("auth"))
    ConfigCheck::attempt([&] { result.auth = read_auth(*auth); });
  const bool has_tls = top.find("tls").has_value();
  if (const auto listeners = top.find("listeners")) {
    ConfigCheck::attempt([&] {
      for (const Listener& listener : read_listeners_with(has_tls, *listeners, Listener{}.port)) {
        const bool plain_amqp = kListenerKinds.front().has(listener);
        (plain_amqp ? result.listeners : result.other_listeners).push_back(listener);
      }
    });
  }
  read_protocol_sections(top, &result);
  if (const auto section = top.find("event_exchange"))
    ConfigCheck::attempt([&] { result.event_exchange = read_event_exchange(*section); });
  if (const auto section = top.find("shutdown"))
    ConfigCheck::attempt([&] { read_shutdown(*section, &result); });
  if (const auto section = top.find("discarded"))
    ConfigCheck::attempt([&] { result.discarded = read_discarded(*section); });
  if (const auto http = top.find("management")) {
    ConfigCheck::attempt([&] { result.management = read_http(*http, kManagementPort, has_tls); });
  }
  if (const auto http = top.find("metrics")) {
    ConfigCheck::attempt([&] { result.metrics = read_http(*http, kMetricsPort, has_tls); });
  }
  if (const auto directory = top.find("data_dir")) {
    ConfigCheck::attempt([&] {
      result.data_dir = directory->path();
      if (result.data_dir.empty()) directory->fail("is empty; expected a directory");
    });
  }
  result.loops = static_cast<std::uint16_t>(top.integer_or("loops", result.loops, 0, 1024));
  if (const auto logging = top.find("logging"))
    ConfigCheck::attempt([&] { result.log = read_logging(*logging); });
  if (const auto durability = top.find("durability")) {
    ConfigCheck::attempt([&] { result.durability = read_durability(*durability); });
  }
  if (const auto section = top.find("replication"))
    ConfigCheck::attempt([&] { result.replication = read_replication(*section); });
  if (const auto section = top.find("cluster")) {
    ConfigCheck::attempt([&] { result.cluster = read_cluster(*section); });
    if (result.replication)
      section->fail(
          "is set together with replication; expected one of the two, because a warm standby can "
          "follow a cluster node without that section");
    if (result.durability != Durability())
      top.require("durability")
          .fail_expected("fsync, since a cluster confirms what a majority has on its disks");
  }
  if (const auto limits = top.find("limits"))
    ConfigCheck::attempt([&] { result.limits = read_limits(*limits); });
  if (const auto compatibility = top.find("compatibility")) {
    ConfigCheck::attempt([&] { result.compatibility = read_compatibility(*compatibility); });
  }
  if (const auto type = top.find("default_queue_type"))
    result.default_queue_type = kQueueTypes[type->choice(kQueueTypes)];
  result.stamps = {read_stamp_mode(top.find("add_timestamp")),
                   read_stamp_mode(top.find("add_routing_node"))};
  if (const auto proxies = top.find("trusted_proxies"))
    result.trusted_proxies = read_trusted_proxies(*proxies);
  if (const auto users = top.find("loopback_users")) {
    // The word none means an empty list, as in rabbitmq.conf and for --loopback-users.
    const bool nobody = same_spelling(users->node().text, "none");
    result.loopback_users = nobody ? std::vector<std::string>() : users->names();
  }
  return result;
}

}  // namespace leveret::config
