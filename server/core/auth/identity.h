#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::server {

// Who has logged in.
struct Identity {
  enum class Source : std::uint8_t {
    kOwn,  // one of the broker's users
    kToken,
    kService,
    kLocal,  // whoever has the data directory, or the broker itself: may do everything
  };

  std::string name;
  Source source = Source::kOwn;
  std::vector<std::string> tags = {};
  // Of a token.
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
