#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// The address that the recipients of a gather find in reply_to. It has the prefix of direct
// reply-to, so that client libraries treat it alike and no queue can have its name.
namespace leveret::server {

inline constexpr std::string_view kGatherAddressPrefix = "amq.rabbitmq.reply-to.gather-";

// The secret part of an address: 132 random bits, as characters of the base64url alphabet.
using GatherToken = std::array<char, 22>;

// Identifies the queue that has delivered a request; see responder.h.
using GatherResponder = std::uint64_t;
inline constexpr GatherResponder kUnknownResponder = 0;

struct GatherAddress {
  std::uint16_t loop = 0;  // the event loop that has the gather
  GatherToken token{};
  // Only a gather with `all` has this part. Its text has a fixed length.
  std::optional<GatherResponder> responder = {};
};

// Replaces *name. The caller keeps the string, so that its memory is reused.
void write_gather_address(const GatherAddress& address, std::string* name);
// Returns nothing if the name is not such an address.
std::optional<GatherAddress> parse_gather_address(std::string_view name);

// Draws tokens that nobody can guess. Not thread-safe.
class GatherTokens {
 public:
  GatherToken next();

 private:
  // One call of OpenSSL's generator costs as much as a message, so it is asked for many tokens.
  std::array<unsigned char, 128 * sizeof(GatherToken)> random_{};
  std::size_t used_ = random_.size();
};

}  // namespace leveret::server
