#include "protocol/stomp/frame_writer.h"

#include <array>
#include <charconv>

namespace leveret::protocol::stomp {
namespace {

// Empty: the character stands for itself.
std::string_view escape_of(char c, Version version, bool is_name) {
  switch (c) {
    case '\0':
      return "\xEF\xBF\xBD";
    case '\n':
      return "\\n";
    case '\r':
      return version == Version::k12 ? "\\r" : "";
    case ':':
      return version != Version::k10 || is_name ? "\\c" : "";
    case '\\':
      return version != Version::k10 ? "\\\\" : "";
    default:
      return "";
  }
}

}  // namespace

FrameWriter::FrameWriter(Buffer& out, Version version, std::string_view command)
    : out_(out), version_(version) {
  out_.append(command);
  out_.append("\n");
}

FrameWriter& FrameWriter::header(std::string_view name, std::string_view value) {
  append_escaped(name, /*is_name=*/true);
  out_.append(":");
  append_escaped(value, /*is_name=*/false);
  out_.append("\n");
  return *this;
}

FrameWriter& FrameWriter::number(std::string_view name, std::uint64_t value) {
  std::array<char, 20> digits{};
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  return header(name, {digits.data(), static_cast<std::size_t>(end - digits.data())});
}

void FrameWriter::finish() {
  out_.append("\n");
  out_.append(kFrameEnd);
}

void FrameWriter::finish(std::string_view body) {
  begin_body(body.size());
  out_.append(body);
  out_.append(kFrameEnd);
}

void FrameWriter::begin_body(std::size_t bytes) {
  number("content-length", bytes);
  out_.append("\n");
}

void FrameWriter::append_escaped(std::string_view text, bool is_name) {
  std::size_t written = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::string_view escape = escape_of(text[i], version_, is_name);
    if (escape.empty()) continue;
    out_.append(text.substr(written, i - written));
    out_.append(escape);
    written = i + 1;
  }
  out_.append(text.substr(written));
}

}  // namespace leveret::protocol::stomp
