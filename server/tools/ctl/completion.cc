#include <fmt/format.h>
#include <string>
#include <vector>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// Each passes the words so far to `autocomplete`, and never expands what comes back.
constexpr const char* kBash = R"sh(_leveretctl() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <(leveretctl autocomplete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _leveretctl leveretctl)sh";
constexpr const char* kZsh = R"sh(_leveretctl() {
  compadd -- ${(f)"$(leveretctl autocomplete -- "${(@Q)words[2,CURRENT]}" 2>/dev/null)"} || _files
}
compdef _leveretctl leveretctl)sh";

void print_script(const Invocation& call) {
  if (call.words[1] != "bash" && call.words[1] != "zsh")
    throw Failure(EX_USAGE, "the shell is bash or zsh");
  fmt::print("{}\n", call.words[1] == "bash" ? kBash : kZsh);
}

std::vector<std::string> candidates_after(std::vector<std::string> typed) {
  const std::string last = typed.empty() ? "" : typed.back();
  if (last == "--formatter") return {"table", "pretty_table", "json", "csv"};
  std::string kind = last == "-p" || last == "--vhost" ? "VHOST" : "";
  if (!kind.empty()) typed.pop_back();
  typed.insert(typed.begin(), "--timeout=2");
  const Invocation call(typed);
  std::vector<std::string> names;
  for (const auto& [name, command] : all_commands()) {
    if (!kind.empty()) break;
    const std::vector<std::string> usage = split_words(command.usage, " ");
    if (call.words.empty()) {
      names.emplace_back(name);
    } else if (name == call.words[0] && call.words.size() < usage.size()) {
      kind = usage[call.words.size()];
    }
  }
  const std::string path = value_or({{"VHOST", "vhosts"},
                                     {"USER", "users"},
                                     {"QUEUE", "queues/{v}"},
                                     {"TO_QUEUE", "queues/{v}"},
                                     {"EXCHANGE", "exchanges/{v}"}},
                                    kind);
  if (path.empty()) return names;
  for (const JsonFields& row : call.list(path + "?columns=name&disable_stats=true"))
    names.push_back(cell_text(row, "name"));
  return names;
}

// The last word is the one that is being typed.
void autocomplete(const Invocation& call) {
  const std::string& begun = call.words.back();
  std::vector<std::string> all;
  if (begun.starts_with('-')) {
    for (const char* name : Invocation::kFlags) all.push_back(fmt::format("--{}", name));
    for (const char* name : Invocation::kValued) all.push_back(fmt::format("--{}", name));
  } else {
    all = candidates_after({call.words.begin() + 1, call.words.end() - 1});
  }
  for (const std::string& one : all) {
    if (one.starts_with(begun) && !one.empty()) fmt::print("{}\n", one);
  }
}

}  // namespace

Commands completion_commands() {
  return {{"completion SHELL", "", print_script},
          {"autocomplete WORD [WORD...]", "", autocomplete}};
}

}  // namespace leveret::ctl
