#include "protocol/amqp10/address.h"

#include <cstddef>
#include <utility>

#include "protocol/base/url.h"
#include "protocol/base/words.h"

namespace leveret::protocol::amqp10 {
namespace {

constexpr std::size_t kAddressPartBytesMax = 255;

bool take_address_prefix(std::string_view prefix, std::string_view* text) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

bool has_slash(std::string_view text) {
  return text.find('/') != std::string_view::npos;
}

// Version 1 has no other escape.
std::string unescape_slashes(std::string_view text) {
  std::string plain;
  for (std::size_t at = text.find("%2F"); at != std::string_view::npos; at = text.find("%2F")) {
    plain.append(text.substr(0, at)).push_back('/');
    text.remove_prefix(at + 3);
  }
  return plain.append(text);
}

std::optional<Address> v2_address(Address::Kind kind, std::string_view exchange,
                                  std::string_view key) {
  auto plain_exchange = percent_decode(exchange);
  auto plain_key = percent_decode(key);
  if (!plain_exchange || !plain_key || plain_exchange == "amq.default") return std::nullopt;
  return Address{kind, std::move(*plain_exchange), std::move(*plain_key), /*is_v2=*/true};
}

std::optional<Address> v1_address(Address::Kind kind, std::string_view exchange,
                                  std::string_view key) {
  if (has_slash(key)) return std::nullopt;
  if (kind == Address::Kind::kExchange && key.empty()) kind = Address::Kind::kBySubject;
  return Address{kind, unescape_slashes(exchange), unescape_slashes(key)};
}

std::optional<Address> split_address(std::string_view text) {
  using enum Address::Kind;
  if (!text.starts_with('/')) return Address{kBareName, "", unescape_slashes(text)};
  if (take_address_prefix("/queues/", &text)) return v2_address(kQueue, "", text);
  if (take_address_prefix("/exchanges/", &text)) {
    const auto [exchange, key] = split_at(text, '/');
    if (exchange.empty() || has_slash(key)) return std::nullopt;
    return v2_address(kExchange, exchange, key);
  }
  if (text == "/queue") return Address{kBySubject};
  if (take_address_prefix("/queue/", &text)) return v1_address(kDeclaredQueue, "", text);
  if (take_address_prefix("/amq/queue/", &text)) return v1_address(kQueue, "", text);
  if (take_address_prefix("/topic/", &text)) return v1_address(kExchange, kTopicExchange, text);
  if (!take_address_prefix("/exchange/", &text) || text.empty()) return std::nullopt;
  const auto [exchange, key] = split_at(text, '/');
  return v1_address(kExchange, exchange, key);
}

}  // namespace

std::optional<Address> parse_address(std::string_view text) {
  auto address = split_address(text);
  if (!address || (address->names_queue() && address->key.empty()) ||
      address->exchange.size() > kAddressPartBytesMax || address->key.size() > kAddressPartBytesMax)
    return std::nullopt;
  return address;
}

std::string queue_address(std::string_view queue) {
  return "/queues/" + percent_encode(queue);
}

std::string exchange_address(std::string_view exchange, std::string_view key) {
  if (exchange.empty()) return queue_address(key);
  return "/exchanges/" + percent_encode(exchange) + (key.empty() ? "" : "/") + percent_encode(key);
}

}  // namespace leveret::protocol::amqp10
