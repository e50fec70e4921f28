#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "config/listener_kinds.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_scalar.h"
#include "config/yaml/yaml_settings.h"

namespace leveret::config::yaml_keys {

namespace {

constexpr const char* kExpectedAddress =
    "an address such as 127.0.0.1 or '::', localhost, a host name, or '*' for all addresses";
constexpr std::int64_t kPortMax = 65535;

bool is_address(const std::string& text) {
  std::array<unsigned char, sizeof(in6_addr)> ignored{};
  return inet_pton(AF_INET, text.c_str(), ignored.data()) == 1 ||
         inet_pton(AF_INET6, text.c_str(), ignored.data()) == 1;
}

// A host name has labels of letters, digits, - and _, separated by dots. The last label must not be
// a number, or 1.2.3 would count as a name.
bool is_host_name(std::string_view text) {
  constexpr std::size_t kNameMax = 253;
  constexpr std::size_t kLabelMax = 63;
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  if (text.empty() || text.size() > kNameMax) return false;
  while (true) {
    const std::size_t dot = text.find('.');
    const std::string_view label = text.substr(0, dot);
    if (label.empty() || label.size() > kLabelMax || label.starts_with('-') ||
        label.ends_with('-') || label.find_first_not_of(kLetters) != label.npos) {
      return false;
    }
    if (dot == text.npos) return label.find_first_not_of(kDigits) != label.npos;
    text.remove_prefix(dot + 1);
  }
}

// Returns the address without the brackets that IPv6 addresses have in URLs.
std::string read_address(const YamlValue& value, std::string text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text != "*" && !is_address(text) && !is_host_name(text))
    value.fail_expected(kExpectedAddress);
  return text;
}

std::uint16_t read_port(const YamlValue& value, std::string_view text) {
  const auto port = parse_integer(text);
  if (!port || *port < 0 || *port > kPortMax) value.fail_expected("a port from 0 to 65535");
  return static_cast<std::uint16_t>(*port);
}

// Reads the short forms 5672, localhost, 127.0.0.1:5672, [::1]:5672 and ::1.
Listener read_short(const YamlValue& value, std::uint16_t port) {
  Listener result{"", port};
  const std::string text = value.text();
  if (!text.empty() && text.find_first_not_of("0123456789_") == text.npos) {
    result.port = read_port(value, text);
    return result;
  }
  // A slash means a URL or a network, and neither is an address.
  if (text.find('/') != text.npos) value.fail_expected(kExpectedAddress);
  const std::size_t colon = text.rfind(':');
  const bool several = text.find(':') != colon && !text.starts_with('[');
  if (colon == text.npos || several || text.ends_with(']')) {
    result.address = read_address(value, text);
    return result;
  }
  result.address = read_address(value, text.substr(0, colon));
  result.port = read_port(value, std::string_view(text).substr(colon + 1));
  return result;
}

Listener read_listener(const YamlValue& value, std::uint16_t port) {
  if (value.node().kind == YamlNode::Kind::kScalar) return read_short(value, port);
  const bool is_http = port == kManagementPort || port == kMetricsPort;
  const YamlFields fields =
      is_http ? YamlFields(value, kHttpListener) : YamlFields(value, kListener);
  Listener result{"", port, fields.boolean_or("tls", false),
                  fields.boolean_or("proxy_protocol", false)};
  if (is_http) {
    // 15671 and 15691 are the usual ports with TLS.
    if (result.tls) --result.port;
  } else {
    if (const auto name = fields.find("protocol"))
      result.protocol = static_cast<ListenerProtocol>(name->choice(kListenerProtocols));
    result.websocket = fields.boolean_or("websocket", false);
    result.port = result.tls ? kind_of(result).tls_port : kind_of(result).port;
  }
  if (const auto address = fields.find("address")) {
    result.address = read_address(*address, address->text());
  }
  result.port = static_cast<std::uint16_t>(fields.integer_or("port", result.port, 0, kPortMax));
  return result;
}

}  // namespace

std::vector<Listener> read_listeners(const YamlValue& value, std::uint16_t port) {
  const YamlNode::Kind kind = value.node().kind;
  const bool single = kind == YamlNode::Kind::kScalar || kind == YamlNode::Kind::kMap;
  std::vector<Listener> result;
  std::set<std::pair<std::string, std::uint16_t>> seen;
  std::vector<YamlValue> on_amqp_port;
  for (const YamlValue& item : single ? std::vector{value} : value.items()) {
    Listener listener;
    if (!ConfigCheck::attempt([&] { listener = read_listener(item, port); })) continue;
    if (listener.port != 0 && !seen.emplace(listener.address, listener.port).second) {
      item.fail("appears twice; expected each address and port once");
    }
    const bool takes_amqp_port = listener.port == port && !kListenerKinds.front().has(listener);
    if (takes_amqp_port) on_amqp_port.push_back(item);
    result.push_back(std::move(listener));
  }
  const auto is_amqp = [](const Listener& it) { return kListenerKinds.front().has(it); };
  if (!on_amqp_port.empty() && std::none_of(result.begin(), result.end(), is_amqp)) {
    on_amqp_port.front().fail(
        "has the port of the default AMQP listener; expected another port, or an AMQP listener in "
        "this list");
  }
  return result;
}

}  // namespace leveret::config::yaml_keys
