#include "server/runtime/websocket/upgrade.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <span>

#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "server/runtime/http/codec.h"

namespace leveret::server::websocket {
namespace {

using config::ListenerProtocol;

bool header_lists(const HttpRequest& request, std::string_view name, std::string_view token) {
  return has_word(split_words(lower_case(request.header(name)), ", \t"), token);
}

// Text of the client, in a form that is safe for the log and for a response.
std::string shown_safely(std::string_view given) {
  constexpr std::size_t kShownMax = 200;
  std::string text(given.substr(0, kShownMax));
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

// "example.com" of "example.com:8080", and "[::1]" of "[::1]:8080".
std::string_view without_port(std::string_view authority) {
  const std::size_t colon = authority.rfind(':');
  return authority.ends_with(']') ? authority : authority.substr(0, colon);
}

const std::string& path_for(ListenerProtocol carried, const config::WebSocketSettings& settings) {
  if (carried == ListenerProtocol::kAmqp) return settings.amqp_path;
  return carried == ListenerProtocol::kMqtt ? settings.mqtt_path : settings.stomp_path;
}

// Paho connects to /mqtt unless it is given a path, and MQTT.js to /. An operator who has chosen a
// path gets only that one.
bool is_usual_mqtt_path(std::string_view path, ListenerProtocol carried,
                        const config::WebSocketSettings& settings) {
  return carried == ListenerProtocol::kMqtt &&
         (path == "/mqtt" || path == "/mqtt/" || path == "/") &&
         settings.mqtt_path == config::WebSocketSettings().mqtt_path;
}

// The best subprotocol that the client offers. Empty: it offers none that fits.
std::string_view choose_subprotocol(const HttpRequest& request, ListenerProtocol carried) {
  static constexpr auto kOfAmqp = std::to_array<std::string_view>({"amqp"});
  static constexpr auto kOfMqtt = std::to_array<std::string_view>({"mqtt", "mqttv3.1"});
  static constexpr auto kOfStomp =
      std::to_array<std::string_view>({"v12.stomp", "v11.stomp", "v10.stomp"});
  std::span<const std::string_view> known = kOfAmqp;
  if (carried == ListenerProtocol::kMqtt) known = kOfMqtt;
  if (carried == ListenerProtocol::kStomp) known = kOfStomp;
  const auto offered = split_words(request.header("sec-websocket-protocol"), ", \t");
  for (const std::string_view name : known) {
    if (has_word(offered, name)) return name;
  }
  return {};
}

// RFC 6455, 4.2.2. Empty: OpenSSL does not offer SHA-1.
std::string accept_value(const std::string& key) {
  const std::string text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha1(), nullptr) != 1)
    return "";
  return encode_base64(std::string(digest.begin(), digest.begin() + size));
}

}  // namespace

bool is_origin_allowed(std::string_view origin, std::string_view host,
                       const std::vector<std::string>& listed) {
  const std::string page = lower_case(origin);
  if (page.empty() || has_word(listed, "*") || has_word(listed, page)) return true;
  const std::size_t scheme_end = page.find("://");
  if (scheme_end == page.npos) return false;
  const std::string_view page_host = without_port(std::string_view(page).substr(scheme_end + 3));
  return !page_host.empty() && page_host == lower_case(without_port(host));
}

UpgradeAnswer refuse_upgrade(int status, const std::string& problem) {
  HttpResponse response(status, problem + "\n", "text/plain");
  response.headers["connection"] = "close";
  response.headers["x-content-type-options"] = "nosniff";
  if (status == 405) response.headers["allow"] = "GET";
  if (status == 426) {
    response.headers["connection"] = "upgrade, close";
    response.headers["upgrade"] = "websocket";
    response.headers["sec-websocket-version"] = "13";
  }
  Buffer out;
  write_head(response, out);
  out.append(response.body);
  return {std::string(out.view()), "WebSocket refused: " + problem};
}

UpgradeAnswer answer_upgrade(const HttpRequest& request, ListenerProtocol carried,
                             const config::WebSocketSettings& settings) {
  const std::string_view path = split_at(request.target, '?').first;
  if (const std::string& expected = path_for(carried, settings);
      path != expected && !is_usual_mqtt_path(path, carried, settings)) {
    return refuse_upgrade(
        404, fmt::format("there is nothing at {}; connect to {}", shown_safely(path), expected));
  }
  if (request.method != "GET") return refuse_upgrade(405, "the method must be GET");
  if (!header_lists(request, "upgrade", "websocket") ||
      !header_lists(request, "connection", "upgrade")) {
    return refuse_upgrade(
        426, "the request asks for no WebSocket; a proxy must forward Upgrade and Connection");
  }
  if (request.header("sec-websocket-version") != "13")
    return refuse_upgrade(426, "Sec-WebSocket-Version must be 13");
  const std::string key = request.header("sec-websocket-key");
  if (decode_base64(key).value_or("").size() != 16)
    return refuse_upgrade(400, "Sec-WebSocket-Key must be 16 bytes in Base64");
  const std::string origin = request.header("origin");
  if (!is_origin_allowed(origin, request.header("host"), settings.allowed_origins)) {
    return refuse_upgrade(403, fmt::format("the origin {} is not in websocket.allowed_origins",
                                           shown_safely(origin)));
  }
  // Only MQTT's specification requires a subprotocol.
  const std::string_view subprotocol = choose_subprotocol(request, carried);
  if (subprotocol.empty() && carried == ListenerProtocol::kMqtt)
    return refuse_upgrade(400, "the client must offer the subprotocol mqtt");
  const std::string accept = accept_value(key);
  if (accept.empty())
    return refuse_upgrade(500, "the handshake needs SHA-1, which OpenSSL refuses");
  std::string response = fmt::format(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Accept: {}\r\n",
      accept);
  if (!subprotocol.empty()) response += fmt::format("Sec-WebSocket-Protocol: {}\r\n", subprotocol);
  return {response + "\r\n", ""};
}

}  // namespace leveret::server::websocket
