#include "exchange/content/charset_decoder.h"

#include <cstdint>
#include <iconv.h>

#include "protocol/base/words.h"

namespace leveret::exchange {

bool CharsetDecoder::decode(std::string_view text, std::string_view charset,
                            config::rule::WorkBudget& budget, std::string* out) {
  constexpr std::size_t kConvertersMax = 32;
  constexpr std::uint64_t kByteWork = 4;
  constexpr std::size_t kGrowthMax = 3;
  const bool is_big_endian = text.starts_with("\xFE\xFF") || text.starts_with('\0');
  std::string name = lower_case(charset);
  if (name.empty() && (text.starts_with("\xFE\xFF") || text.starts_with("\xFF\xFE")))
    name = "utf-16";
  // iconv would assume the machine's byte order. JSON begins with ASCII, which shows the real one.
  if (name == "utf-16" || name == "utf16" || name == "utf-32" || name == "utf32")
    name += is_big_endian ? "be" : "le";
  if (name == "latin-1") name = "latin1";  // Python's spelling
  if (name.empty()) return false;

  if (!converters_.contains(name)) {
    if (converters_.size() == kConvertersMax) converters_.clear();
    std::shared_ptr<void>& converter = converters_[name];
    iconv_t opened = iconv_open("UTF-8", name.c_str());
    if (reinterpret_cast<std::intptr_t>(opened) != -1) converter.reset(opened, iconv_close);
  }
  iconv_t converter = converters_[name].get();
  if (converter == nullptr || !budget.spend(text.size() * kByteWork)) return false;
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
  return unread == 0;
}

}  // namespace leveret::exchange
