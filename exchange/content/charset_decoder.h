#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "config/rule/work_budget.h"

namespace leveret::exchange {

// Converts texts to UTF-8, with the charsets of iconv. The class is not thread-safe.
class CharsetDecoder {
 public:
  // Replaces *out. Without a charset, it reads UTF-16 that has a byte order mark. Returns false for
  // an unknown charset, for invalid text, and if the budget is exceeded.
  bool decode(std::string_view text, std::string_view charset, config::rule::WorkBudget& budget,
              std::string* out);

 private:
  struct Converter {
    explicit Converter(const std::string& charset);
    bool convert(std::string_view text, std::string* out) const;

    std::shared_ptr<void> handle;  // Null: the charset is unknown.
    // What iconv makes of a byte that JSON needs as ASCII, and that byte.
    std::map<std::string, char> replaced;
  };

  // Opening a converter may load a library, so they are kept.
  std::map<std::string, Converter, std::less<>> converters_;
};

}  // namespace leveret::exchange
