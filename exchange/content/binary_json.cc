#include "exchange/content/binary_json.h"

#include <cmath>
#include <fmt/format.h>
#include <iterator>

#include "config/rule/text_functions.h"
#include "config/rule/unpack.h"
#include "protocol/utf8.h"

namespace leveret::exchange {

namespace binary_json {
namespace {

using config::rule::PackedFormat;
using config::rule::Value;
using config::rule::WideInteger;
using Type = PackedFormat::Type;

// After a failure the input is empty, so all loops end.
class Converter {
 public:
  Converter(bool is_cbor, std::string_view data, config::rule::WorkBudget& budget, std::string& out)
      : is_cbor_(is_cbor), rest_(data), budget_(budget), out_(out) {}

  bool run() {
    item();
    return !has_failed_ && rest_.empty();
  }

 private:
  static constexpr int kDepthMax = 256;
  static constexpr std::uint64_t kItemWork = 24;
  static constexpr std::uint64_t kByteWork = 2;
  static constexpr unsigned kIndefinite = 31;
  static constexpr std::string_view kOpaque = "{}";

  void fail() {
    has_failed_ = true;
    rest_ = {};
  }

  std::string_view take(std::uint64_t bytes) {
    if (bytes > rest_.size()) fail();
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  Value take_number(Type type, unsigned bytes) {
    return PackedFormat{type, PackedFormat::Order::kBigEndian, bytes}.read(take(bytes));
  }
  std::uint64_t take_unsigned(unsigned bytes) {
    return static_cast<std::uint64_t>(take_number(Type::kUnsigned, bytes).wide());
  }
  bool take_break() { return rest_.starts_with('\xFF') && !take(1).empty(); }

  void write(std::string_view text) { out_ += text; }
  void write_integer(WideInteger number) { fmt::format_to(std::back_inserter(out_), "{}", number); }
  void write_real(const Value& number) {
    if (!std::isfinite(number.real)) return write(kOpaque);
    fmt::format_to(std::back_inserter(out_), "{}", number.real);
  }
  void write_text(std::string_view text) {
    if (!budget_.spend(text.size() * kByteWork)) return fail();
    if (!protocol::valid_utf8(text)) return write(kOpaque);
    out_ += '"';
    for (const char c : text) {
      if (c == '"' || c == '\\') out_ += '\\';
      if (static_cast<unsigned char>(c) >= ' ') {
        out_ += c;
      } else if (budget_.spend(kItemWork)) {
        fmt::format_to(std::back_inserter(out_), "\\u{:04x}", static_cast<int>(c));
      }
    }
    out_ += '"';
  }

  void item() {
    if (++depth_ > kDepthMax || !budget_.spend(kItemWork)) fail();
    const auto first = static_cast<unsigned>(take_unsigned(1));
    is_cbor_ ? cbor_item(first >> 5, first & 31) : message_pack_item(first);
    --depth_;
  }

  void key() {
    const std::size_t begin = out_.size();
    item();
    if (out_[begin] == '[' || out_[begin] == '{') out_.replace(begin, out_.npos, kOpaque);
    if (out_[begin] != '"') out_.insert(begin, 1, '"').push_back('"');
    out_ += ':';
  }

  // Without a count, the items end at a break.
  void container(bool is_map, std::optional<std::uint64_t> count) {
    out_ += is_map ? '{' : '[';
    for (std::uint64_t i = 0; !has_failed_ && (count ? i < *count : !take_break()); ++i) {
      if (i > 0) out_ += ',';
      if (is_map) key();
      item();
    }
    out_ += is_map ? '}' : ']';
  }

  // Within a range of first bytes, each one doubles the width of a number or a length.
  void message_pack_item(unsigned first) {
    if (first < 0x80 || first >= 0xE0)
      return write_integer(static_cast<int>(first) - (first < 0x80 ? 0 : 256));
    if (first < 0xA0) return container(first < 0x90, first & 15);
    if (first < 0xC0) return write_text(take(first & 31));
    if (first == 0xC0) return write("null");
    if (first == 0xC1) return fail();
    if (first <= 0xC3) return write(first == 0xC3 ? "true" : "false");
    if (first <= 0xC6) return write_text(take(take_unsigned(1U << (first - 0xC4))));
    if (first <= 0xC9) return extension(take_unsigned(1U << (first - 0xC7)));
    if (first <= 0xCB) return write_real(take_number(Type::kFloat, 4U << (first - 0xCA)));
    if (first <= 0xCF) return write_integer(take_unsigned(1U << (first - 0xCC)));
    if (first <= 0xD3)
      return write_integer(take_number(Type::kSigned, 1U << (first - 0xD0)).integer);
    if (first <= 0xD8) return extension(1U << (first - 0xD4));
    if (first <= 0xDB) return write_text(take(take_unsigned(1U << (first - 0xD9))));
    container(first >= 0xDE, take_unsigned(2U << (first & 1)));
  }

  void extension(std::uint64_t bytes) {
    const bool is_time = take(1) == "\xFF";
    if (is_time && bytes == 4) return write_integer(take_unsigned(4));
    if (is_time && bytes == 8) {
      const std::uint64_t bits = take_unsigned(8);
      return write_real(Value::of_real(static_cast<double>(bits << 30 >> 30) +
                                       static_cast<double>(bits >> 34) / 1e9));
    }
    if (is_time && bytes == 12) {
      const double fraction = take_number(Type::kUnsigned, 4).real / 1e9;
      return write_real(Value::of_real(take_number(Type::kSigned, 8).real + fraction));
    }
    take(bytes);
    write(kOpaque);
  }

  std::uint64_t cbor_argument(unsigned info) {
    if (info > 27) fail();
    return info < 24 || info > 27 ? info : take_unsigned(1U << (info - 24));
  }

  void cbor_item(unsigned major, unsigned info) {
    if (major == 7) return cbor_simple(info);
    if (major == 4 || major == 5)
      return container(major == 5,
                       info == kIndefinite ? std::nullopt : std::optional(cbor_argument(info)));
    if (major == 2 || major == 3)
      return info == kIndefinite ? cbor_chunks(major) : write_text(take(cbor_argument(info)));
    const std::uint64_t argument = cbor_argument(info);
    if (major != 6)
      return write_integer(major == 0 ? WideInteger{argument} : -1 - WideInteger{argument});
    if (argument == 4) return cbor_decimal();
    // These refer to an earlier text or value by its number, which must not be taken for the value.
    if (argument == 25 || argument == 29) return fail();
    if (argument != 2 && argument != 3) return item();
    const std::string_view digits = cbor_bytes(2);
    if (digits.size() >= sizeof(WideInteger)) return write(kOpaque);
    WideInteger big = 0;
    for (const char digit : digits) big = big << 8 | static_cast<unsigned char>(digit);
    write_integer(argument == 2 ? big : -1 - big);
  }

  // The item is an array of the exponent and the digits.
  void cbor_decimal() {
    if (take(1) != "\x82") return fail();
    const auto take_integer = [this] {
      const std::size_t begin = out_.size();
      item();
      const Value number = Value::of_digits(std::string_view(out_).substr(begin));
      out_.resize(begin);
      if (!number.is_number()) fail();
      return number.wide();
    };
    const WideInteger exponent = take_integer();
    const Value number = config::rule::number_in(fmt::format("{}e{}", take_integer(), exponent));
    number.is_number() ? write_real(number) : fail();
  }

  std::string_view cbor_bytes(unsigned major) {
    const auto first = static_cast<unsigned>(take_unsigned(1));
    if (first >> 5 != major || !budget_.spend(kItemWork)) fail();
    return take(cbor_argument(first & 31));
  }

  void cbor_chunks(unsigned major) {
    std::string whole;
    while (!has_failed_ && !take_break()) whole += cbor_bytes(major);
    write_text(whole);
  }

  void cbor_simple(unsigned info) {
    if (info >= 25 && info <= 27) return write_real(take_number(Type::kFloat, 1U << (info - 24)));
    const std::uint64_t value = cbor_argument(info);
    if (value == 20 || value == 21) return write(value == 21 ? "true" : "false");
    write(value == 22 || value == 23 ? "null" : kOpaque);
  }

  const bool is_cbor_;
  std::string_view rest_;
  config::rule::WorkBudget& budget_;
  std::string& out_;
  int depth_ = 0;
  bool has_failed_ = false;
};

}  // namespace
}  // namespace binary_json

bool binary_to_json(BodyFormat::Syntax syntax, std::string_view data,
                    config::rule::WorkBudget& budget, std::string* out) {
  out->clear();
  return binary_json::Converter(syntax == BodyFormat::Syntax::kCbor, data, budget, *out).run() &&
         !budget.exceeded();
}

}  // namespace leveret::exchange
