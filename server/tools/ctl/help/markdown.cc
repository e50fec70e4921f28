#include <fmt/format.h>
#include <fmt/ranges.h>

#include "server/tools/ctl/help/help.h"

namespace leveret::ctl {

std::string markdown_reference() {
  std::string text = "\n| Subject | Commands |\n|---|---|\n";
  for (const CommandGroup& group : command_table())
    text += fmt::format("| {} | `{}` |\n", group.title, fmt::join(command_names({group}), "`, `"));
  return text;
}

}  // namespace leveret::ctl
