#include "protocol/base/command_line.h"

#include "protocol/base/words.h"

namespace leveret {

std::uint64_t parse_option_number(std::string_view name, std::string_view text, std::uint64_t min,
                                  std::uint64_t max) {
  const auto number = whole_number<std::uint64_t>(text);
  if (number && *number >= min && *number <= max) return *number;
  throw OptionError(std::string(name) + ": '" + std::string(text) + "' is not a number from " +
                    std::to_string(min) + " to " + std::to_string(max));
}

bool CommandLine::take_word(std::string_view word) {
  if (next_ >= arguments_.size() || arguments_[next_] != word) return false;
  ++next_;
  return true;
}

std::string CommandLine::value() {
  if (!has_value()) throw OptionError(name() + " needs a value");
  if (name() != argument()) return argument().substr(name().size() + 1);
  next_ = at_ + 2;
  return arguments_[at_ + 1];
}

std::string CommandLine::one_of(std::initializer_list<std::string_view> choices) {
  if (has_word(choices, value())) return value();
  std::string list;
  for (const std::string_view choice : choices)
    list.append(list.empty() ? "" : ", ").append(choice);
  throw OptionError(name() + ": '" + value() + "' is not one of " + list);
}

}  // namespace leveret
