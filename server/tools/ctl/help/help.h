#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/command_table.h"

// Renders the command table as help text, as a man page and as Markdown.

namespace leveret::ctl {

// Prints the help for one command, or the list of all commands if `name` is empty. Throws Failure
// for an unknown command.
void print_help(const CommandTable& table, std::string_view program, std::string_view name);

// The complete page leveretctl(1), in roff.
std::string man_page();
// The generated part of docs/cli.md.
std::string markdown_reference();

// "-p, --vhost VHOST".
std::string option_synopsis(const CommandOption& option);
// The description, followed by paragraphs about the command's columns and its alias.
std::vector<std::string> description_paragraphs(const Command& command);

}  // namespace leveret::ctl
