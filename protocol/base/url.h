#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

// Addresses of HTTP and AMQP, as leniently as people write them: nothing but a bad escape or a
// control character is refused.

namespace leveret {

using Query = std::multimap<std::string, std::string, std::less<>>;

struct Url {
  std::string scheme;
  std::optional<std::string> user;  // decoded
  std::string password;             // decoded
  std::string host;                 // without brackets
  std::uint16_t port = 0;           // 0: the scheme's
  std::string path;                 // as written
  Query query;

  // "host:port", as in a Host header.
  std::string authority() const;
  // Without user, password and query, so that anybody may see it.
  std::string shown() const { return scheme + "://" + authority() + path; }
};

// Each gives nothing for text that is malformed.
std::optional<Url> parse_url(std::string_view text);
std::optional<Query> parse_query(std::string_view text);
std::optional<std::string> percent_decode(std::string_view text);

// Escapes all but letters, digits and "-._".
std::string percent_encode(std::string_view text);
std::string encode_query(const Query& query);
std::string value_or(const Query& query, std::string_view key, std::string_view otherwise = "");

}  // namespace leveret
