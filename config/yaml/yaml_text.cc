#include "config/yaml/yaml_text.h"

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <memory>
#include <string_view>
#include <unistd.h>

#include <boost/nowide/utf/convert.hpp>

#include "config/yaml/input_files.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/utf8.h"

namespace leveret::config {

namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
constexpr std::string_view kUtf16LittleMark = "\xFF\xFE";
constexpr std::string_view kUtf16BigMark = "\xFE\xFF";

bool is_continuation(char c) {
  return (static_cast<unsigned char>(c) & 0xC0) == 0x80;
}

// YAML forbids control characters, and yaml-cpp misreads some of them: byte 4 ends its input.
bool is_forbidden(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return (byte < 0x20 && c != '\n' && c != '\r' && c != '\t') || byte == 0x7F;
}

// Unpaired surrogates become the replacement character.
std::string from_utf16(std::string_view bytes, bool little) {
  std::u16string units;
  units.reserve(bytes.size() / 2);
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    units += static_cast<char16_t>(little ? first | second << 8 : first << 8 | second);
  }
  return boost::nowide::utf::convert_string<char>(units.data(), units.data() + units.size());
}

std::string to_utf8(const std::string& bytes) {
  const std::string_view view = bytes;
  if (view.starts_with(kUtf8Mark)) return bytes.substr(kUtf8Mark.size());
  for (const bool little : {true, false}) {
    const std::string_view mark = little ? kUtf16LittleMark : kUtf16BigMark;
    if (view.starts_with(mark)) return from_utf16(view.substr(mark.size()), little);
  }
  return bytes;
}

// Some programs end lines with a lone carriage return. yaml-cpp would read such a file as one line,
// so its first comment would hide the rest.
void normalize_line_ends(std::string* text) {
  for (std::size_t at = text->find('\r'); at != text->npos; at = text->find('\r', at + 1)) {
    if (at + 1 == text->size() || (*text)[at + 1] != '\n') (*text)[at] = '\n';
  }
}

[[noreturn]] void refuse_character(const std::string& name, YamlPlace place, char c) {
  const char* problem = "control character; expected text";
  if (c == '\0') {
    problem = "zero byte; expected UTF-8 text, or UTF-16 with a byte order mark";
  } else if ((static_cast<unsigned char>(c) & 0x80) != 0) {
    problem =
        "not UTF-8 but perhaps Latin-1 or Windows-1252; expected a file that was saved as UTF-8";
  }
  throw ConfigError(place_text(name, place) + problem);
}

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

std::string read_text_from_disk(const std::string& path) {
  const std::unique_ptr<std::FILE, CloseFile> file(std::fopen(path.c_str(), "rb"));
  if (!file && errno == EACCES) {
    throw ConfigError(path + ": cannot be opened: " + std::strerror(EACCES) +
                      "; the broker runs as user " + std::to_string(::geteuid()) +
                      ", who must be able to read it");
  }
  if (!file) {
    throw ConfigError(path + ": cannot be opened: " + std::strerror(errno) +
                      "; expected a readable YAML file");
  }
  std::string text;
  std::array<char, 65536> chunk{};
  while (const std::size_t size = std::fread(chunk.data(), 1, chunk.size(), file.get())) {
    text.append(chunk.data(), size);
    if (text.size() > kYamlBytesMax) break;  // decode_yaml() refuses it; no need for the rest
  }
  if (std::ferror(file.get()) != 0) {
    throw ConfigError(path + ": cannot be read: " + std::strerror(errno) +
                      "; expected a readable YAML file");
  }
  return text;
}

}  // namespace

std::string read_text_file(const std::string& path) {
  return remember_input(text_input_key(path), [&path] { return read_text_from_disk(path); });
}

YamlText decode_yaml(const std::string& bytes, const std::string& name) {
  if (bytes.size() > kYamlBytesMax) {
    throw ConfigError(place_text(name, {}) + "file is too large; expected at most 16 MiB");
  }
  YamlText result;
  result.text = to_utf8(bytes);
  normalize_line_ends(&result.text);
  const std::string& text = result.text;
  YamlPlace& place = result.end;
  for (std::size_t at = 0; at < text.size();) {
    std::size_t end = at + 1;
    while (end < text.size() && is_continuation(text[end])) ++end;
    const std::string_view character = std::string_view(text).substr(at, end - at);
    if (is_forbidden(text[at]) || !protocol::valid_utf8(character)) {
      refuse_character(name, place, text[at]);
    }
    ++place.column;
    ++result.characters;
    if (text[at] == '\n') place = {place.line + 1, 1, nullptr};
    at = end;
  }
  return result;
}

std::string with_yaml_escapes(const std::string& text) {
  if (!text.starts_with('{')) return text;
  // Returns the ten bits of the escaped surrogate at `at`, if it is in the range that starts at
  // `first`. Otherwise the result is 0x400 or more.
  const auto bits_at = [&text](std::size_t at, unsigned first) {
    unsigned unit = 0;
    if (at + 6 <= text.size() && text.compare(at, 2, "\\u") == 0) {
      std::from_chars(&text[at + 2], &text[at + 6], unit, 16);
    }
    return unit - first;
  };
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    const unsigned high = bits_at(at, 0xD800);
    const unsigned low = bits_at(at + 6, 0xDC00);
    if (high < 0x400 && low < 0x400) {
      std::array<char, 11> escape{};
      std::snprintf(escape.data(), escape.size(), "\\U%08X", 0x10000 + (high << 10 | low));
      result += escape.data();
      at += 12;
    } else {
      const std::size_t size = text[at] == '\\' ? 2 : 1;
      result.append(text, at, size);
      at += size;
    }
  }
  return result;
}

}  // namespace leveret::config
