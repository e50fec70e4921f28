#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::server {

// An authenticated user.
struct Identity {
  enum class Source : std::uint8_t {
    kOwn,  // one of the broker's users
    kToken,
    kService,
    kLocal,  // the broker itself, or a client of the local socket; has all permissions
  };

  std::string name;
  Source source = Source::kOwn;
  std::vector<std::string> tags = {};
  // These two are set only for a token.
  std::vector<std::string> scopes = {};  // without their prefix
  std::int64_t expires_at_s = 0;         // since 1970; 0: never

  bool has_tag(std::string_view tag) const { return has_word(tags, tag); }
  static Identity local(const std::string& name) {
    return {name,
            Source::kLocal,
            {"administrator", "impersonator"},
            {"configure:*/*/*", "write:*/*/*", "read:*/*/*"}};
  }
};

}  // namespace leveret::server
