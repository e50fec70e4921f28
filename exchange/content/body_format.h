#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/field_table.h"

namespace leveret::exchange {

// What a message says about its body. It points into the message's properties.
struct BodyFormat {
  enum class Compression : std::uint8_t { kNone, kDeflate, kUnsupported };
  enum class Syntax : std::uint8_t { kJson, kMessagePack, kCbor };

  static BodyFormat read(std::string_view content_type, std::string_view content_encoding,
                         protocol::FieldTable headers);

  Compression compression = Compression::kNone;
  Syntax syntax = Syntax::kJson;
  std::string_view charset;  // Empty for UTF-8.
};

}  // namespace leveret::exchange
