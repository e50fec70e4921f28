#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leveret {

// Its text is a sentence for the user.
class OptionError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Throws OptionError, which begins with `name`.
std::uint64_t parse_option_number(std::string_view name, std::string_view text, std::uint64_t min,
                                  std::uint64_t max);

// Reads the arguments of a program one by one. An option has its value after "=" or in the next
// argument. The caller knows which options exist, and which of them take a value.
class CommandLine {
 public:
  // `arguments` does not include the name of the program.
  explicit CommandLine(std::vector<std::string> arguments) : arguments_(std::move(arguments)) {}

  // Moves to the next argument that was not taken as a value. Returns false at the end.
  bool next() { return (at_ = next_++) < arguments_.size(); }
  // Skips the next argument if it is `word`.
  bool take_word(std::string_view word);

  // All other functions refer to the current argument. REQUIRES: next() has returned true.
  const std::string& argument() const { return arguments_[at_]; }
  bool is_option() const { return argument().size() > 1 && argument()[0] == '-'; }
  // The argument up to its first "=".
  std::string name() const { return argument().substr(0, argument().find('=')); }
  bool has_value() const { return name() != argument() || at_ + 1 < arguments_.size(); }

  // These take the value. They throw OptionError if it is missing or not allowed.
  std::string value();
  std::uint64_t number(std::uint64_t min, std::uint64_t max) {
    return parse_option_number(name(), value(), min, max);
  }
  std::string one_of(std::initializer_list<std::string_view> choices);

 private:
  std::vector<std::string> arguments_;
  std::size_t at_ = 0;
  std::size_t next_ = 0;
};

}  // namespace leveret
