#include "server/core/gather/json_syntax.h"

#include <cstdint>
#include <optional>

#include "protocol/base/words.h"

namespace leveret::server {
namespace {

// Each function that returns bool moves past its part of the grammar, or returns false.
class JsonSyntaxCheck {
 public:
  explicit JsonSyntaxCheck(std::string_view text) : at_(text.data()), end_(at_ + text.size()) {}

  bool document() { return value(kEmbeddedJsonDepthMax) && at_ == end_; }

 private:
  // A zero byte is valid nowhere in JSON, so it can stand for the end.
  char peek() const { return at_ == end_ ? '\0' : *at_; }
  std::string_view rest() const { return {at_, static_cast<std::size_t>(end_ - at_)}; }

  bool take(char wanted) {
    if (peek() != wanted) return false;
    ++at_;
    return true;
  }

  bool word(std::string_view wanted) {
    if (!rest().starts_with(wanted)) return false;
    at_ += wanted.size();
    return true;
  }

  void skip_space() {
    for (char c = peek(); c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == '\t'); c = peek())
      ++at_;
  }

  // Includes the white space on both sides.
  bool value(std::size_t levels_left) {
    skip_space();
    bool valid = false;
    if (take('"')) {
      valid = rest_of_string();
    } else if (take('{')) {
      valid = levels_left > 0 && rest_of_object(levels_left - 1);
    } else if (take('[')) {
      valid = levels_left > 0 && rest_of_array(levels_left - 1);
    } else {
      valid = peek() > '9' ? word("true") || word("false") || word("null") : number();
    }
    skip_space();
    return valid;
  }

  bool rest_of_object(std::size_t levels_left) {
    skip_space();
    if (take('}')) return true;
    do {
      skip_space();
      if (!take('"') || !rest_of_string()) return false;
      skip_space();
      if (!take(':') || !value(levels_left)) return false;
    } while (take(','));
    return take('}');
  }

  bool rest_of_array(std::size_t levels_left) {
    skip_space();
    if (take(']')) return true;
    do {
      if (!value(levels_left)) return false;
    } while (take(','));
    return take(']');
  }

  bool rest_of_string() {
    for (const char* at = at_; at != end_;) {
      const auto c = static_cast<unsigned char>(*at++);
      if (c > '"' && c != '\\') continue;
      at_ = at;
      if (c == '"') return true;
      if (c < ' ' || (c == '\\' && !rest_of_escape())) return false;
      at = at_;
    }
    return false;
  }

  bool rest_of_escape() {
    if (!take('u')) {
      constexpr std::string_view kEscaped = "\"\\/bfnrt";
      return kEscaped.find(peek()) != std::string_view::npos && take(peek());
    }
    constexpr int kSurrogateMask = 0xFC00;
    constexpr int kHighSurrogate = 0xD800;
    constexpr int kLowSurrogate = 0xDC00;
    const auto first = code_unit();
    if (!first || (*first & kSurrogateMask) == kLowSurrogate) return false;
    if ((*first & kSurrogateMask) != kHighSurrogate) return true;
    return word("\\u") && (code_unit().value_or(0) & kSurrogateMask) == kLowSurrogate;
  }

  std::optional<std::uint16_t> code_unit() {
    constexpr std::size_t kDigits = 4;
    const std::string_view hex = rest().substr(0, kDigits);
    at_ += hex.size();
    return hex.size() == kDigits ? whole_number<std::uint16_t>(hex, 16) : std::nullopt;
  }

  bool number() {
    take('-');
    if (!take('0') && !digits()) return false;
    if (take('.') && !digits()) return false;
    if (!take('e') && !take('E')) return true;
    if (!take('+')) take('-');
    return digits();
  }

  bool digits() {
    const char* begin = at_;
    while (peek() >= '0' && peek() <= '9') ++at_;
    return at_ != begin;
  }

  const char* at_;
  const char* const end_;
};

}  // namespace

bool is_embeddable_json(std::string_view text) {
  return JsonSyntaxCheck(text).document();
}

}  // namespace leveret::server
