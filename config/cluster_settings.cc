#include "config/cluster_settings.h"

#include <algorithm>
#include <cctype>

#include "protocol/base/words.h"

namespace leveret::config {
namespace {

bool has_only_alphanumerics_and(std::string_view others, std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [others](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           others.find(letter) != others.npos;
  });
}

}  // namespace

std::optional<PeerAddress> PeerAddress::parse(std::string_view text) {
  constexpr std::size_t kHostMax = 253;
  PeerAddress address;
  if (const std::size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    const auto port = whole_number<std::uint16_t>(text.substr(colon + 1));
    if (!port) return std::nullopt;
    address.port = *port;
    text = text.substr(0, colon);
  }
  const bool bracketed = text.starts_with('[') && text.ends_with(']');
  if (bracketed) text = text.substr(1, text.size() - 2);
  if (text.size() > kHostMax) return std::nullopt;
  if (text != "*" && !has_only_alphanumerics_and(bracketed ? ":." : ".-_", text))
    return std::nullopt;
  address.host = text;
  return address;
}

std::string PeerAddress::text() const {
  return (host.find(':') == host.npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

bool is_node_name(std::string_view text) {
  return text.size() <= 63 && has_only_alphanumerics_and(".-_", text);
}

}  // namespace leveret::config
