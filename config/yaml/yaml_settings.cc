#include "config/yaml/yaml_settings.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

namespace leveret::config::yaml_keys {

namespace {

constexpr std::int64_t kYearMs = 31'536'000'000;

constexpr std::string_view kLogLevels[] = {"trace", "debug", "info", "warning", "error", "warn"};
constexpr std::string_view kLogFormats[] = {"text", "json"};
constexpr std::string_view kStampModes[] = {"never", "if_missing", "overwrite"};
constexpr std::string_view kDurabilityModes[] = {"fsync", "os"};
constexpr std::string_view kUnknownTypeAnswers[] = {"close_connection", "close_channel"};
constexpr std::string_view kQuorumVersions[] = {"rabbitmq_3", "rabbitmq_4"};
constexpr std::string_view kDroppedPriorities[] = {"lowest_priority", "highest_priority"};

LogLevel read_level(const YamlValue& value) {
  constexpr auto kNames = std::span(kLogLevels).first<5>();
  if (same_spelling(value.node().text, "warn")) return LogLevel::kWarning;
  return static_cast<LogLevel>(value.choice(kNames));
}

constexpr auto kAreasKeys = [] {
  std::array<YamlKey, kLogAreas.size()> keys;
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = {kLogAreas[i], 0, nullptr, kLogLevels};
  return keys;
}();
constexpr YamlMapping kAreas{"logging", kAreasKeys};

std::map<LogArea, LogLevel> read_areas(const YamlValue& value) {
  const YamlFields fields(value, kAreas);
  std::map<LogArea, LogLevel> areas;
  for (std::size_t i = 0; i < kLogAreas.size(); ++i) {
    if (const auto level = fields.find(kLogAreas[i]))
      areas[static_cast<LogArea>(i)] = read_level(*level);
  }
  return areas;
}

constexpr YamlKey kLoggingKeys[] = {
    key<&LogSettings::level, read_level>("level", 0, nullptr, kLogLevels),
    key<&LogSettings::file, &YamlValue::path>("file"),
    choice<&LogSettings::json>("format", kLogFormats),
    key<&LogSettings::areas, read_areas>("areas", 0, &kAreas),
    limit<&LogSettings::repeats>("repeats", UINT32_MAX),
    key<&LogSettings::audit_file, &YamlValue::path>("audit_file"),
    choice<&LogSettings::console>("console", kLogFormats),
};
constexpr YamlMapping kLogging{"logging", kLoggingKeys};

std::vector<Listener> read_listeners_with(bool has_tls, const YamlValue& value,
                                          std::uint16_t port) {
  std::vector<Listener> listeners = read_listeners(value, port);
  for (const Listener& listener : listeners) {
    if (listener.tls && !has_tls)
      value.fail("asks for TLS; expected a section `tls` with certificate and key");
  }
  return listeners;
}

constexpr YamlKey kHttpKeys[] = {
    count<&HttpSettings::port>("port", 0, UINT16_MAX),
    {"listeners", kText | kList, &kHttpListener},
    key<&HttpSettings::tls, read_tls>("tls", 0, &kTls),
    bytes<&HttpSettings::max_body>("max_body", 1024, 1 << 30),
    duration<&HttpSettings::timeout_ms>("timeout", 1, 3'600'000),
    key<&HttpSettings::allowed_origins, &YamlValue::names>("allowed_origins", kText | kList),
    flag<&HttpSettings::basic_auth>("basic_auth"),
    duration<&HttpSettings::session_timeout_ms>("session_timeout", 1000, kYearMs),
    {"path_prefix", kText},
    flag<&HttpSettings::per_object>("per_object"),
};
constexpr YamlMapping kHttp{"management and metrics", kHttpKeys};

HttpSettings read_http(const YamlValue& value, std::uint16_t usual_port, bool has_tls) {
  HttpSettings result;
  if (value.node().kind == YamlNode::Kind::kScalar) {
    result.enabled = !value.is_off() && value.boolean();
    return result;
  }
  const YamlFields fields(value, kHttp);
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
  fields.read_into(&result);
  if (const auto listeners = fields.find("listeners")) {
    if (result.port) listeners->fail("is set together with port; expected one of the two");
    result.listeners = read_listeners_with(has_tls || result.tls, *listeners, usual_port);
    result.enabled = !result.listeners.empty();
  } else if (result.tls) {
    value.fail("has tls and no listener for it; expected listeners with `tls: true`");
  }
  return result;
}

constexpr YamlKey kDurabilityKeys[] = {
    {"interval", kNumber | kRequired},
};
constexpr YamlMapping kDurability{"Top-level keys", kDurabilityKeys};

Durability read_durability(const YamlValue& value) {
  constexpr const char* kExpected = "fsync, os or {interval: 200ms}";
  // A longer interval gains nothing, because the kernel writes the data earlier by itself.
  constexpr std::int64_t kIntervalMaxMs = 60000;
  Durability result;
  if (value.node().kind == YamlNode::Kind::kMap) {
    const YamlValue interval = YamlFields(value, kDurability).require("interval");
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

constexpr YamlKey kRelativeLimitKeys[] = {
    {"relative", kNumber | kRequired},
};
constexpr YamlMapping kRelativeLimit{"limits", kRelativeLimitKeys};

// Reads a size, or {relative: N} for N times the memory.
void read_disk_free_limit(const YamlValue& value, Limits* out) {
  if (value.node().kind != YamlNode::Kind::kMap) {
    out->disk_free_limit = value.size(0, INT64_MAX);
    return;
  }
  const YamlValue relative = YamlFields(value, kRelativeLimit).require("relative");
  const auto times = parse_share(relative.text());
  if (!times || !(*times > 0 && *times <= 1000)) {
    relative.fail_expected("a number above 0, at most 1000, as a multiple of the memory size");
  }
  out->disk_free_relative = times;
}

// A number without a unit means seconds, as in RabbitMQ.
std::int64_t read_heartbeat(const YamlValue& value) {
  const std::int64_t ms = value.is_off() ? 0 : value.duration_ms(65535000, /*bare_unit_ms=*/1000);
  if (ms % 1000 != 0) value.fail_expected("whole seconds");
  return ms / 1000;
}

std::string with_s(std::int64_t seconds) {
  return std::to_string(seconds) + "s";
}

std::int64_t read_consumer_timeout(const YamlValue& value) {
  return value.is_off() || value.is_unlimited() ? 0 : value.duration_ms(1000 * kYearMs, 1);
}

constexpr YamlKey kLimitsKeys[] = {
    bytes<&Limits::frame_max>("frame_max", protocol::kFrameMin, protocol::kFrameMaxDefault * 16LL),
    count<&Limits::channel_max>("channel_max", 1, UINT16_MAX),
    shown<&Limits::heartbeat_s, read_heartbeat, with_s>("heartbeat", kNumber),
    duration<&Limits::handshake_timeout_ms, 1>("handshake_timeout", 1, 3'600'000),
    duration<&Limits::read_interval_ms, 1>("read_interval", 0, 10),
    bytes<&Limits::max_message_size>("max_message_size", 1, protocol::kBodySizeMax),
    limit<&Limits::connection_max>("connection_max", UINT32_MAX),
    limit<&Limits::consumers_per_channel>("consumers_per_channel", UINT32_MAX),
    {"memory_watermark", kNumber},
    {"disk_free_limit", kNumber, &kRelativeLimit},
    // With a smaller budget, every message would move to the disk and back.
    bytes<&Limits::paging_budget_bytes>("paging_budget", 1 << 20),
    // A buffer below one small frame would stop every consumer.
    bytes<&Limits::output_buffer_bytes>("output_buffer", protocol::kFrameMin, 1 << 30),
    key<&Limits::consumer_timeout_ms, read_consumer_timeout>("consumer_timeout", kNumber),
    count<&Limits::gather_max>("gather_max", 1, UINT32_MAX),
    bytes<&Limits::gather_memory_bytes>("gather_memory", 65536),
};

Limits read_limits(const YamlValue& value) {
  const YamlFields fields(value, kLimits);
  Limits result;
  fields.read_into(&result);
  if (const auto watermark = fields.find("memory_watermark"))
    ConfigCheck::attempt([&] { read_memory_watermark(*watermark, &result); });
  if (const auto space = fields.find("disk_free_limit")) read_disk_free_limit(*space, &result);
  return result;
}

std::string read_version(const YamlValue& value) {
  std::string text = value.name();
  if (text.find_first_not_of("0123456789.") != text.npos || std::ranges::count(text, '.') != 2 ||
      split_words(text, ".").size() != 3)
    value.fail_expected("a version such as 3.13.7");
  return text;
}

constexpr YamlKey kCompatibilityKeys[] = {
    choice<&Compatibility::overflow_drops>("overflow_drops", kDroppedPriorities),
    choice<&Compatibility::unknown_exchange_type_closes_channel>("unknown_exchange_type",
                                                                 kUnknownTypeAnswers),
    key<&Compatibility::rabbitmq_version, read_version>("rabbitmq_version"),
    choice<&Compatibility::rabbitmq4_quorum_queues>("quorum_queues", kQuorumVersions),
};
constexpr YamlMapping kCompatibility{"compatibility", kCompatibilityKeys};

constexpr YamlKey kEventsKeys[] = {
    flag<&EventExchangeSettings::enabled>("enabled"),
    key<&EventExchangeSettings::vhost, &YamlValue::name>("vhost"),
};
constexpr YamlMapping kEvents{"event_exchange", kEventsKeys};

EventExchangeSettings read_event_exchange(const YamlValue& value) {
  if (value.node().kind != YamlNode::Kind::kMap) return {.enabled = value.boolean()};
  EventExchangeSettings result{.enabled = true};
  YamlFields(value, kEvents).read_into(&result);
  return result;
}

std::int64_t read_max_age(const YamlValue& value) {
  if (value.is_unlimited()) return 0;
  const std::int64_t ms = value.duration_ms(kExpiryMaxMs, 0);
  if (ms == 0) value.fail_expected("a duration such as 24h, or unlimited");
  return ms;
}

constexpr YamlKey kDiscardedKeys[] = {
    bytes<&DiscardedSettings::max_bytes>("max_bytes", 1024, 1LL << 50),
    key<&DiscardedSettings::max_age_ms, read_max_age>("max_age", kNumber),
};
constexpr YamlMapping kDiscarded{"discarded", kDiscardedKeys};

DiscardedSettings read_discarded(const YamlValue& value) {
  DiscardedSettings result{.max_bytes = std::uint64_t{1} << 30, .max_age_ms = 86'400'000};
  if (value.node().kind != YamlNode::Kind::kMap)
    return value.boolean() ? result : DiscardedSettings();
  YamlFields(value, kDiscarded).read_into(&result);
  return result;
}

constexpr YamlKey kShutdownKeys[] = {duration<&Settings::drain_ms>("drain", 0, 300'000)};
constexpr YamlMapping kShutdown{"shutdown", kShutdownKeys};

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
  return static_cast<MessageStamps::Mode>(value ? value->choice(kStampModes) : 0);
}

std::string read_data_dir(const YamlValue& value) {
  if (value.path().empty()) value.fail("is empty; expected a directory");
  return value.path();
}

std::string_view read_queue_type(const YamlValue& value) {
  return kQueueTypes[value.choice(kQueueTypes)];
}

// The word none means an empty list, as in rabbitmq.conf and for --loopback-users.
std::vector<std::string> read_loopback_users(const YamlValue& value) {
  return same_spelling(value.node().text, "none") ? std::vector<std::string>() : value.names();
}

constexpr std::string_view kStoreFormatWords[] = {"current"};

// A format is never lowered, so the lowest limit keeps the current one.
std::uint32_t read_max_store_format(const YamlValue& value) {
  if (same_spelling(value.node().text, kStoreFormatWords[0])) return 1;
  return static_cast<std::uint32_t>(value.integer(1, 1000));
}

constexpr YamlKey kTopKeys[] = {
    {"listeners", kPerNode | kText | kList, &kListener},
    key<&Settings::data_dir, read_data_dir>("data_dir", kPerNode | kText),
    key<&Settings::durability, read_durability>("durability", kPerNode, &kDurability,
                                                kDurabilityModes),
    key<&Settings::max_store_format, read_max_store_format>("max_store_format", kNumber, nullptr,
                                                            kStoreFormatWords),
    shown<&Settings::loops, read_count>("loops", kPerNode | kNumber, 0, 1024),
    key<&Settings::log, read_section<LogSettings>>("logging", kPerNode, &kLogging),
    key<&Settings::limits, read_limits>("limits", 0, &kLimits),
    key<&Settings::compatibility, read_section<Compatibility>>("compatibility", 0, &kCompatibility),
    key<&Settings::loopback_users, read_loopback_users>("loopback_users", kText | kList),
    key<&Settings::trusted_proxies, read_trusted_proxies>("trusted_proxies",
                                                          kPerNode | kText | kList),
    key<&Settings::default_queue_type, read_queue_type>("default_queue_type", 0, nullptr,
                                                        kQueueTypes),
    {"add_timestamp", 0, nullptr, kStampModes},
    {"add_routing_node", 0, nullptr, kStampModes},
    {"definitions", kPerNode | kText | kList},
    {"include", kPerNode | kText | kList},
    {"vhosts", kText | kNamedList, &kVhost},
    {"users", kNamedList, &kUser},
    {"permissions", kList, &kPermission},
    {"topic_permissions", kList, &kTopicPermission},
    {"policies", kNamedList, &kPolicy},
    {"operator_policies", kNamedList, &kPolicy},
    {"exchanges", kText | kNamedList, &kExchange},
    {"queues", kText | kNamedList, &kQueue},
    {"bindings", kList, &kBinding},
    {"shovels", kNamedList, &kLink},
    key<&Settings::tls, read_tls>("tls", kPerNode, &kTls),
    key<&Settings::auth, read_auth>("auth", 0, &kAuth),
    {"management", kPerNode | kBoolean, &kHttp},
    {"metrics", kPerNode | kBoolean, &kHttp},
    key<&Settings::replication, read_replication>("replication", kPerNode, &kReplication),
    key<&Settings::cluster, read_cluster>("cluster", kPerNode, &kCluster),
    key<&Settings::amqp10, read_amqp10>("amqp10", kBoolean, &kAmqp10),
    key<&Settings::mqtt, read_section<MqttSettings>>("mqtt", 0, &kMqtt),
    key<&Settings::stomp, read_section<StompSettings>>("stomp", 0, &kStomp),
    key<&Settings::websocket, read_section<WebSocketSettings>>("websocket", 0, &kWebSocket),
    key<&Settings::event_exchange, read_event_exchange>("event_exchange", kBoolean, &kEvents),
    key<&Settings::discarded, read_discarded>("discarded", kBoolean, &kDiscarded),
    {"shutdown", 0, &kShutdown},
    {"federation_upstreams", kNamedList, &kLink},
    {"federation_upstream_sets", kNamedList, &kLink},
};

}  // namespace

constinit const YamlMapping kLimits{"limits", kLimitsKeys, true};
constinit const YamlMapping kTop{"Top-level keys", kTopKeys, true};

Settings read_settings(const YamlFields& top) {
  Settings result;
  top.read_into(&result);
  const bool has_tls = top.find("tls").has_value();
  if (const auto listeners = top.find("listeners")) {
    ConfigCheck::attempt([&] {
      for (const Listener& listener : read_listeners_with(has_tls, *listeners, Listener{}.port)) {
        const bool plain_amqp = kListenerKinds.front().has(listener);
        (plain_amqp ? result.listeners : result.other_listeners).push_back(listener);
      }
    });
  }
  check_logins(top, result);
  if (const auto section = top.find("shutdown"))
    ConfigCheck::attempt([&] { YamlFields(*section, kShutdown).read_into(&result); });
  if (const auto http = top.find("management")) {
    ConfigCheck::attempt([&] { result.management = read_http(*http, kManagementPort, has_tls); });
  }
  if (const auto http = top.find("metrics")) {
    ConfigCheck::attempt([&] { result.metrics = read_http(*http, kMetricsPort, has_tls); });
  }
  for (std::optional<TlsSettings>* own : {&result.management.tls, &result.metrics.tls}) {
    // A revoked certificate is revoked on every port.
    if (*own && result.tls && (*own)->crl_files.empty() &&
        (*own)->client_certificates != TlsSettings::Clients::kNone)
      (*own)->crl_files = result.tls->crl_files;
  }
  if (const auto section = top.find("cluster")) {
    if (result.replication)
      section->fail(
          "is set together with replication; expected one of the two, because a warm standby can "
          "follow a cluster node without that section");
    if (result.durability != Durability())
      top.require("durability")
          .fail_expected("fsync, since a cluster confirms what a majority has on its disks");
  }
  result.stamps = {read_stamp_mode(top.find("add_timestamp")),
                   read_stamp_mode(top.find("add_routing_node"))};
  return result;
}

}  // namespace leveret::config::yaml_keys
