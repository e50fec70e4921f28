#include "exchange/content/charset_decoder.h"

#include <array>
#include <cstdint>
#include <iconv.h>
#include <utility>

#include "protocol/base/words.h"

namespace leveret::exchange {
namespace {

// Names from Python and Java, each with the one that iconv knows.
constexpr auto kCharsetAliases = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"latin-1", "latin1"},
     {"shiftjis", "sjis"},
     {"s_jis", "sjis"},
     {"shift_jis_2004", "shift_jisx0213"},
     {"shift_jis-2004", "shift_jisx0213"},
     {"sjis_0213", "shift_jisx0213"},
     {"ms1361", "johab"}});

void restore_ascii(std::string_view character, char ascii, std::string* text) {
  std::size_t size = 0;
  for (std::string_view rest = *text; !rest.empty(); ++size) {
    const bool is_found = rest.front() == character.front() && rest.starts_with(character);
    (*text)[size] = is_found ? ascii : rest.front();
    rest.remove_prefix(is_found ? character.size() : 1);
  }
  text->resize(size);
}

}  // namespace

bool CharsetDecoder::decode(std::string_view text, std::string_view charset,
                            config::rule::WorkBudget& budget, std::string* out) {
  constexpr std::size_t kConvertersMax = 32;
  constexpr std::uint64_t kByteWork = 4;
  const bool is_big_endian = text.starts_with("\xFE\xFF") || text.starts_with('\0');
  std::string name = lower_case(charset);
  if (name.empty() && (text.starts_with("\xFE\xFF") || text.starts_with("\xFF\xFE")))
    name = "utf-16";
  // iconv would assume the machine's byte order. JSON begins with ASCII, which shows the real one.
  if (name == "utf-16" || name == "utf16" || name == "utf-32" || name == "utf32")
    name += is_big_endian ? "be" : "le";
  if (name.starts_with("x-")) name.erase(0, 2);  // Java's prefix for unregistered names
  for (const auto& [alias, known] : kCharsetAliases) {
    if (name == alias) name = known;
  }
  if (name.empty()) return false;

  if (converters_.size() == kConvertersMax && !converters_.contains(name)) converters_.clear();
  const Converter& converter = converters_.try_emplace(name, name).first->second;
  return converter.handle && budget.spend(text.size() * kByteWork) && converter.convert(text, out);
}

CharsetDecoder::Converter::Converter(const std::string& charset) {
  iconv_t opened = iconv_open("UTF-8", charset.c_str());
  if (reinterpret_cast<std::intptr_t>(opened) == -1) return;
  handle.reset(opened, iconv_close);
  // In Shift_JIS and Johab, iconv reads these bytes as a currency sign and an overline. Producers
  // of JSON mean ASCII. The bytes also occur inside other characters, so the output is corrected.
  for (const char ascii : {'\\', '~'}) {
    const std::string probe{'{', ascii, '}'};
    std::string read;
    if (convert(probe, &read) && read.size() > probe.size() && read.front() == '{' &&
        read.back() == '}')
      replaced[read.substr(1, read.size() - 2)] = ascii;
  }
}

bool CharsetDecoder::Converter::convert(std::string_view text, std::string* out) const {
  constexpr std::size_t kGrowthMax = 3;
  iconv_t converter = handle.get();
  out->resize(text.size() * kGrowthMax);
  char* from = const_cast<char*>(text.data());
  char* to = out->data();
  std::size_t unread = text.size();
  std::size_t room = out->size();
  iconv(converter, &from, &unread, &to, &room);
  // Some converters hold the last character back. The second call also resets a failed one.
  iconv(converter, nullptr, nullptr, &to, &room);
  iconv(converter, nullptr, nullptr, nullptr, nullptr);
  out->resize(out->size() - room);
  for (const auto& [character, ascii] : replaced) restore_ascii(character, ascii, out);
  return unread == 0;
}

}  // namespace leveret::exchange
