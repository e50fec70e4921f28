#include <fmt/format.h>
#include <optional>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/help/help.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// The scripts pass the typed words to `autocomplete`. They never expand its output, because
// clients choose the names in it.
constexpr const char* kBashScript = R"sh(_leveretctl() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <(leveretctl autocomplete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _leveretctl leveretctl)sh";
constexpr const char* kZshScript = R"sh(_leveretctl() {
  compadd -- ${(f)"$(leveretctl autocomplete -- "${(@Q)words[2,CURRENT]}" 2>/dev/null)"} || _files
}
compdef _leveretctl leveretctl)sh";

void print_script(const Invocation& call) {
  if (call.words[1] != "bash" && call.words[1] != "zsh")
    throw Failure(EX_USAGE, "The shell must be bash or zsh.");
  print_out("{}\n", call.words[1] == "bash" ? kBashScript : kZshScript);
}

void show_help(const Invocation& call) {
  print_help(command_table(), "leveretctl", call.words.size() > 1 ? call.words[1] : "");
}

void print_manual(const Invocation& call) {
  if (call.words[1] != "man" && call.words[1] != "markdown")
    throw Failure(EX_USAGE, "The format must be man or markdown.");
  print_out("{}", call.words[1] == "man" ? man_page() : markdown_reference());
}

// The values for a placeholder of a usage line, such as QUEUE or "bash|zsh".
std::vector<std::string> values_for(const Invocation& call, const std::string& placeholder) {
  if (placeholder == "COMMAND") return command_names(command_table());
  if (placeholder.find('|') != placeholder.npos) return split_words(placeholder, "|");
  const Query paths{{"VHOST", "vhosts"},
                    {"USER", "users"},
                    {"QUEUE", "queues/{v}"},
                    {"TO_QUEUE", "queues/{v}"},
                    {"EXCHANGE", "exchanges/{v}"},
                    {"SOURCE", "exchanges/{v}"},
                    {"DESTINATION", "queues/{v} exchanges/{v}"},
                    {"SHOVEL", "shovels/{v}"}};
  std::vector<std::string> names;
  for (const std::string& path : split_words(value_or(paths, placeholder), " ")) {
    for (const JsonFields& row : call.list(path + "?columns=name&disable_stats=true"))
      names.push_back(cell_text(row, "name"));
  }
  return names;
}

std::vector<std::string> option_candidates(const Command* command) {
  CommandOptions options = global_options();
  if (command != nullptr)
    options.insert(options.end(), command->options.begin(), command->options.end());
  std::vector<std::string> names;
  names.reserve(options.size());
  for (const CommandOption& option : options) names.push_back(fmt::format("--{}", option.name));
  return names;
}

std::vector<std::string> argument_candidates(const Invocation& call, const Command& command) {
  if (!command.default_columns.empty()) return column_headers(command.all_columns());
  const std::vector<std::string> usage = split_words(command.usage, " [].");
  if (call.words.size() >= usage.size()) return {};
  return values_for(call, usage[call.words.size()]);
}

std::vector<std::string> completion_candidates(std::vector<std::string> typed,
                                               std::string_view partial) {
  const std::optional<CommandOption> last_option = find_option(typed.empty() ? "" : typed.back());
  const bool completes_value = last_option && !last_option->value.empty();
  if (completes_value) typed.pop_back();
  // The shell waits for this, so a broker that hangs must not take the usual minute.
  typed.insert(typed.begin(), "--timeout=2");
  const Invocation call(typed);
  if (completes_value) return values_for(call, std::string(last_option->value));
  const Command* command =
      call.words.empty() ? nullptr : find_command(command_table(), call.words[0]);
  if (partial.starts_with('-')) return option_candidates(command);
  if (call.words.empty()) return command_names(command_table());
  return command == nullptr ? std::vector<std::string>() : argument_candidates(call, *command);
}

void autocomplete(const Invocation& call) {
  const std::string& partial = call.words.back();
  for (const std::string& candidate :
       completion_candidates({call.words.begin() + 1, call.words.end() - 1}, partial)) {
    if (candidate.starts_with(partial) && !candidate.empty()) print_out("{}\n", candidate);
  }
}

}  // namespace

CommandGroup shell_commands() {
  std::vector<Command> commands{
      {.usage = "help [COMMAND]",
       .summary = "List the commands, or explain one",
       .description = "`COMMAND --help` is the same as `help COMMAND`.",
       .example = "help move",
       .run = show_help},
      {.usage = "manual man|markdown",
       .summary = "Print this reference as a man page or Markdown",
       .description = "To read it without installing it, pipe the man page into `man -l -`.",
       .example = "manual man",
       .run = print_manual},
      {.usage = "completion bash|zsh",
       .summary = "Print the completion script for a shell",
       .description =
           "The script completes commands, options, columns, and the names of vhosts, users, "
           "queues, exchanges and shovels. Load it with `eval` in your shell's startup file.",
       .example = "completion bash",
       .run = print_script},
      {.usage = "autocomplete WORD [WORD...]",
       .summary = "Print the completions of a command line",
       .description =
           "The completion script calls this command. The last word is the one to complete.",
       .example = "autocomplete -- list_q",
       .run = autocomplete},
  };
  return {"Help and shell completion", std::move(commands)};
}

}  // namespace leveret::ctl
