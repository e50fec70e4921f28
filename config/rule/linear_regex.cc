#include "config/rule/linear_regex.h"

#include <algorithm>
#include <re2/re2.h>

namespace leveret::config::rule {

struct LinearRegex::Program : RE2 {
  using RE2::RE2;
};

LinearRegex::LinearRegex(const std::string& pattern) {
  // For the instructions, and for the states that searches cache.
  constexpr std::int64_t kBytesMax = 256 << 10;
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kBytesMax);
  options.set_never_capture(true);
  program_ = std::make_unique<const Program>(pattern, options);
  if (program_->error_code() == RE2::ErrorPatternTooLarge) {
    options.set_max_mem(4 * kBytesMax);
    program_ = std::make_unique<const Program>(pattern, options);
  }
  if (!program_->ok()) return;
  // A Unicode class takes a thousand instructions, of which one byte meets about one in 32. The
  // program for Latin-1 has the size of the rest.
  options.set_encoding(RE2::Options::EncodingLatin1);
  const RE2 narrow(pattern, options);
  steps_per_byte_ = size();
  if (narrow.ok())
    steps_per_byte_ =
        std::min(size(), static_cast<std::uint64_t>(narrow.ProgramSize()) + size() / 32);
}

LinearRegex::~LinearRegex() = default;

const std::string& LinearRegex::error() const {
  return program_->error();
}

std::uint64_t LinearRegex::size() const {
  return static_cast<std::uint64_t>(program_->ProgramSize());
}

bool LinearRegex::occurs_in(std::string_view text, WorkBudget& budget) const {
  constexpr std::uint64_t kCallWork = 64;
  return budget.spend(kCallWork + text.size() * steps_per_byte_) &&
         RE2::PartialMatch({text.data(), text.size()}, *program_);
}

}  // namespace leveret::config::rule
