#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/base/assert.h"
#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "server/core/auth/scopes.h"
#include "server/core/auth/token.h"

namespace fuzz_token {

// A set of keys, a token, or the header and claims of one on two lines: each is read or refused,
// and no signature is guessed.
extern "C" int leveret_fuzz_token(const std::uint8_t* data, std::size_t size) {
  using namespace leveret;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  config::OAuthSettings settings;
  settings.resource_server_id = "mq";
  settings.scope_prefix = "mq.";
  settings.additional_scopes_key = "realm.roles";
  const auto [header, claims] = split_at(input, '\n');
  try {
    if (input.starts_with("{\"keys\"")) LEVERET_ASSERT(!server::read_signing_keys(input).empty());
    const server::Token token(claims.empty() ? std::string(input)
                                             : encode_base64url(header) + "." +
                                                   encode_base64url(claims) + ".AAAA");
    LEVERET_ASSERT(!token.is_signed_by({{.secret = "unknown to the fuzzer"}}));
    const server::ScopeRights rights(token.identity(settings, 1000).scopes, "/");
    LEVERET_ASSERT(!rights.allows_topic(config::Access::kRead, "app-1", "key") || !rights.empty());
  } catch (const std::invalid_argument&) {
    return 0;
  }
  return 0;
}

}  // namespace fuzz_token
