#include "protocol/base/url.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <utility>

#include "protocol/base/words.h"

namespace leveret {
namespace {

bool read_authority(std::string_view text, Url* url) {
  if (const std::size_t at = text.rfind('@'); at != text.npos) {
    const auto [user, password] = split_at(text.substr(0, at), ':');
    url->user = percent_decode(user);
    const auto decoded = percent_decode(password);
    if (!url->user || !decoded) return false;
    url->password = *decoded;
    text.remove_prefix(at + 1);
  }
  if (const std::size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    const auto port = whole_number<std::uint16_t>(text.substr(colon + 1));
    if (!port) return false;
    url->port = *port;
    text = text.substr(0, colon);
  }
  url->host = text.starts_with('[') && text.ends_with(']') ? text.substr(1, text.size() - 2) : text;
  return true;
}

// Only a web form writes a space as a plus sign.
std::optional<Query> read_query(std::string_view text, bool is_form) {
  Query query;
  for (std::string& pair : split_words(text, "&")) {
    if (is_form) std::replace(pair.begin(), pair.end(), '+', ' ');
    const auto [key, value] = split_at(pair, '=');
    auto decoded_key = percent_decode(key);
    auto decoded_value = percent_decode(value);
    if (!decoded_key || !decoded_value) return std::nullopt;
    query.emplace(std::move(*decoded_key), std::move(*decoded_value));
  }
  return query;
}

}  // namespace

std::string Url::authority() const {
  return (host.find(':') == host.npos ? host : "[" + host + "]") +
         (port == 0 ? "" : ":" + std::to_string(port));
}

std::optional<Url> parse_url(std::string_view text) {
  const std::size_t scheme_end = text.find("://");
  const auto is_control = [](unsigned char c) { return c <= ' '; };
  if (scheme_end == text.npos || std::any_of(text.begin(), text.end(), is_control))
    return std::nullopt;
  Url url;
  url.scheme = text.substr(0, scheme_end);
  const auto [place, query] = split_at(text.substr(scheme_end + 3), '?');
  const std::string_view authority = split_at(place, '/').first;
  url.path = place.substr(authority.size());
  auto pairs = read_query(query, /*is_form=*/!url.scheme.starts_with("amqp"));
  if (!pairs || !percent_decode(url.path) || !read_authority(authority, &url)) return std::nullopt;
  url.query = std::move(*pairs);
  return url;
}

std::optional<Query> parse_query(std::string_view text) {
  return read_query(text, /*is_form=*/true);
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    const auto byte = whole_number<std::uint8_t>(text.substr(i + 1, 2), 16);
    i += 2;
    if (!byte || i >= text.size()) return std::nullopt;
    bytes += static_cast<char>(*byte);
  }
  return bytes;
}

std::string percent_encode(std::string_view text) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_') {
      encoded += c;
    } else {
      encoded += {'%', kHex[byte >> 4], kHex[byte & 15]};
    }
  }
  return encoded;
}

std::string encode_query(const Query& query) {
  std::string text;
  for (const auto& [key, value] : query) {
    text.append(text.empty() ? "" : "&")
        .append(percent_encode(key))
        .append("=")
        .append(percent_encode(value));
  }
  return text;
}

std::string value_or(const Query& query, std::string_view key, std::string_view otherwise) {
  const auto at = query.find(key);
  return at == query.end() ? std::string(otherwise) : at->second;
}

}  // namespace leveret
