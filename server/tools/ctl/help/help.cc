#include "server/tools/ctl/help/help.h"

#include <algorithm>
#include <cstddef>
#include <fmt/ranges.h>

#include "protocol/base/words.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

std::size_t help_width() {
  return std::clamp<std::size_t>(terminal_size(stdout).columns, 60, 100);
}

// Prints `term`, and beside it `text`, which starts at column `indent` and is wrapped.
void print_entry(std::string_view term, std::size_t indent, std::string text) {
  std::erase(text, '`');
  if (!term.empty() && term.size() + 2 > indent) {
    print_out("{}\n", term);
    term = "";
  }
  for (const std::string& line : wrap_text(text, help_width() - indent)) {
    print_out("{:<{}}{}\n", term, indent, line);
    term = "";
  }
}

void print_options(std::string_view heading, const CommandOptions& options) {
  constexpr std::size_t kIndent = 26;
  if (options.empty()) return;
  print_out("\n{}:\n", heading);
  for (const CommandOption& option : options)
    print_entry("  " + option_synopsis(option), kIndent, std::string(option.description));
}

void print_command_list(const CommandTable& table, std::string_view program) {
  constexpr std::size_t kIndent = 32;
  print_out("Usage: {} [OPTION...] COMMAND [ARGUMENT...]\n", program);
  for (const CommandGroup& group : table) {
    print_out("\n{}:\n", group.title);
    for (const Command& command : group.commands) {
      const std::string term = fmt::format("  {}", command.name());
      print_out("{:<{}}  {}\n", term, kIndent - 2, command.summary);
    }
  }
  print_options("Options for all commands", global_options());
  print_out("\nRun '{} help COMMAND' for a command's options and an example.\n", program);
}

void print_command_help(const Command& command, std::string_view program) {
  print_out("Usage: {} {}\n\n{}.\n", program, command.usage, command.summary);
  for (const std::string& paragraph : description_paragraphs(command)) {
    print_out("\n");
    print_entry("", 0, paragraph);
  }
  print_options("Options", command.options);
  print_out("\nExample:\n  {} {}\n", program, command.example);
  print_out("\nRun '{} help' for the options that all commands take.\n", program);
}

std::string column_paragraph(std::string_view label, std::string_view columns) {
  return fmt::format("{}: `{}`.", label,
                     fmt::join(column_headers(split_words(columns, " ")), "`, `"));
}

}  // namespace

void print_help(const CommandTable& table, std::string_view program, std::string_view name) {
  // Scripts get the list and exit code 0 for an unknown name, as they always have.
  const bool is_unknown = find_command(table, name) == nullptr && !is_terminal(stdout);
  if (name.empty() || is_unknown) return print_command_list(table, program);
  print_command_help(require_command(table, name), program);
}

std::string option_synopsis(const CommandOption& option) {
  std::string text = option.letter == '\0' ? "" : fmt::format("-{}, ", option.letter);
  text.append("--").append(option.name);
  if (!option.value.empty()) text.append(" ").append(option.value);
  return text;
}

std::vector<std::string> description_paragraphs(const Command& command) {
  std::vector<std::string> paragraphs = split_words(command.description, "\n");
  if (!command.default_columns.empty())
    paragraphs.push_back(column_paragraph("Default columns", command.default_columns));
  if (!command.extra_columns.empty())
    paragraphs.push_back(column_paragraph("Other columns", command.extra_columns));
  if (!command.alias.empty())
    paragraphs.push_back(fmt::format("`{}` is another name for this command.", command.alias));
  return paragraphs;
}

}  // namespace leveret::ctl
