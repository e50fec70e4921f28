#include "exchange/content/body_format.h"

#include <algorithm>
#include <initializer_list>

#include "protocol/base/words.h"

namespace leveret::exchange {

namespace {

bool is_format_name(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [word](std::string_view name) {
    return std::ranges::equal(word, name, {}, [](char c) { return lower_case(c); });
  });
}

// Calls visit(word) for the words of a text such as `text/json; charset="UTF-16"` or `gzip, UTF-8`.
template <typename Visit>
void for_each_format_word(std::string_view text, const Visit& visit) {
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(" \t,:;=\"/+"));
    if (!word.empty()) visit(word);
    text.remove_prefix(std::min(word.size() + 1, text.size()));
  }
}

}  // namespace

BodyFormat BodyFormat::read(std::string_view content_type, std::string_view content_encoding,
                            protocol::FieldTable headers) {
  BodyFormat format;
  const auto note_compression = [&format](std::string_view word) {
    if (is_format_name(word, {"gzip", "x-gzip", "deflate", "zip", "zlib"})) {
      format.compression = Compression::kDeflate;
    } else if (is_format_name(
                   word, {"br", "x-brotli", "bzip2", "x-bz2", "lz4", "x-lzma", "snappy", "zstd"})) {
      format.compression = Compression::kUnsupported;
    } else {
      return false;
    }
    return true;
  };
  // Spring names the compression and the charset here.
  for_each_format_word(content_encoding, [&](std::string_view word) {
    if (!note_compression(word)) format.charset = word;
  });
  // Celery has a header for the compression.
  constexpr std::size_t kNameBytesMax = 64;
  for_each_format_word(headers.get("compression").payload.substr(0, kNameBytesMax),
                       note_compression);
  bool is_charset = false;
  for_each_format_word(content_type, [&](std::string_view word) {
    if (is_charset) format.charset = word;
    is_charset = is_format_name(word, {"charset"});
    if (is_format_name(word, {"cbor", "x-cbor"})) format.syntax = Syntax::kCbor;
    if (is_format_name(word,
                       {"msgpack", "x-msgpack", "vnd.msgpack", "messagepack", "x-messagepack"}))
      format.syntax = Syntax::kMessagePack;
  });
  if (is_format_name(format.charset, {"utf-8", "utf8", "binary", "identity"})) format.charset = {};
  return format;
}

}  // namespace leveret::exchange
