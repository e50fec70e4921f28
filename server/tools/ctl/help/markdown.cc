#include <fmt/format.h>

#include "protocol/base/words.h"
#include "server/tools/ctl/help/help.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

std::string markdown_row(std::string_view term, std::string_view text) {
  std::string row = "|";
  for (const std::string_view cell : {term, text}) {
    row += ' ';
    for (const char c : cell) row += c == '|' ? std::string("\\|") : std::string(1, c);
    row += " |";
  }
  return row + "\n";
}

std::string markdown_table_head(std::string_view first, std::string_view second) {
  return fmt::format("\n| {} | {} |\n|---|---|\n", first, second);
}

std::string markdown_options(const CommandOptions& options) {
  if (options.empty()) return "";
  std::string text = markdown_table_head("Option", "Effect");
  for (const CommandOption& option : options)
    text += markdown_row("`" + option_synopsis(option) + "`", option.description);
  return text;
}

std::string markdown_command(const Command& command) {
  constexpr std::size_t kLineWidth = 120;
  std::string text =
      fmt::format("\n#### {}\n\n`{}`: {}.\n", command.name(), command.usage, command.summary);
  for (const std::string& paragraph : description_paragraphs(command))
    text += fmt::format("\n{}\n", fmt::join(wrap_text(paragraph, kLineWidth), "\n"));
  return text + markdown_options(command.options) +
         fmt::format("\n```sh\nleveretctl {}\n```\n", command.example);
}

}  // namespace

std::string markdown_reference() {
  std::string text = "\n## Commands that do not exist\n";
  text += markdown_table_head("Command", "What to do instead");
  for (const MissingCommands& missing : missing_commands()) {
    text += markdown_row(fmt::format("`{}`", fmt::join(split_words(missing.names, " "), "`, `")),
                         missing.advice);
  }
  text += "\n## Options for all commands\n" + markdown_options(global_options());
  text += "\n## Command reference\n";
  for (const CommandGroup& group : command_table()) {
    text += fmt::format("\n### {}\n{}", group.title, markdown_table_head("Command", "Purpose"));
    for (const Command& command : group.commands)
      text += markdown_row(fmt::format("[`{0}`](#{0})", command.name()), command.summary);
    for (const Command& command : group.commands) text += markdown_command(command);
  }
  return text;
}

}  // namespace leveret::ctl
