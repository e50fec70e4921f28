#include "server/core/gather/gather_address.h"

#include <algorithm>
#include <charconv>
#include <fmt/format.h>
#include <iterator>
#include <openssl/rand.h>

#include "protocol/base/assert.h"
#include "protocol/base/words.h"

namespace leveret::server {
namespace {

constexpr std::size_t kResponderDigits = 16;

}  // namespace

void write_gather_address(const GatherAddress& address, std::string* name) {
  constexpr std::size_t kLoopDigitsMax = 5;
  std::array<char, kGatherAddressPrefix.size() + kLoopDigitsMax + 1 + sizeof(GatherToken)> text{};
  // Clang gives each object file its own copy of the constant's text. If it inlines only begin() or
  // only end(), the two can point into different copies.
  char* at = text.data() + kGatherAddressPrefix.copy(text.data(), kGatherAddressPrefix.size());
  at = std::to_chars(at, at + kLoopDigitsMax, address.loop).ptr;
  *at++ = '.';
  at = std::copy(address.token.begin(), address.token.end(), at);
  name->assign(text.data(), static_cast<std::size_t>(at - text.data()));
  if (address.responder)
    fmt::format_to(std::back_inserter(*name), ".{:0{}x}", *address.responder, kResponderDigits);
}

std::optional<GatherAddress> parse_gather_address(std::string_view name) {
  if (!name.starts_with(kGatherAddressPrefix)) return std::nullopt;
  const auto [digits, rest] = split_at(name.substr(kGatherAddressPrefix.size()), '.');
  const std::string_view token = rest.substr(0, sizeof(GatherToken));
  const auto loop = whole_number<std::uint16_t>(digits);
  if (!loop || token.size() != sizeof(GatherToken)) return std::nullopt;
  GatherAddress address{.loop = *loop};
  std::copy_n(token.data(), address.token.size(), address.token.data());
  const std::string_view suffix = rest.substr(token.size());
  if (suffix.empty()) return address;
  if (suffix.size() != 1 + kResponderDigits || suffix.front() != '.') return std::nullopt;
  const char* end = suffix.data() + suffix.size();
  if (std::from_chars(suffix.data() + 1, end, address.responder.emplace(), 16).ptr != end)
    return std::nullopt;
  return address;
}

GatherToken GatherTokens::next() {
  static constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  if (used_ == random_.size()) {
    LEVERET_ASSERT(RAND_bytes(random_.data(), static_cast<int>(random_.size())) == 1);
    used_ = 0;
  }
  GatherToken token{};
  const unsigned char* bytes = random_.data() + used_;
  used_ += token.size();
  for (char& c : token) c = kAlphabet[*bytes++ % kAlphabet.size()];
  return token;
}

}  // namespace leveret::server
