#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <string>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

void print_reload_report(const Invocation& call, const JsonFields& node) {
  const std::string result = node.text("result");
  const std::string own_file = node.text("file");
  const std::string file = call.words.size() > 1 ? call.words[1] : own_file;
  const char* heading = result == "applied"   ? "reloaded"
                        : call.has("dry-run") ? "plan for"
                                              : "did not reload";
  print_out("{}: {} {}\n", printable(node.text("node")), heading,
            file.empty() ? "its configuration" : printable(file));
  const Rows plan = node.objects("plan");
  for (const JsonFields& item : plan) {
    // The loader reports several errors as lines of one text.
    for (std::string line : split_words(item.text("text"), "\n")) {
      if (line.starts_with(own_file + ":")) line.replace(0, own_file.size(), file);
      print_out("  {:<8} {}\n", printable(item.text("action")), printable(line));
    }
  }
  if (plan.empty()) print_out("  no changes\n");
}

// With --detailed-exitcode. A loss has the code with which a reload refuses it.
void exit_by_plan(const Rows& nodes) {
  constexpr int kExitChanges = 2;
  bool has_changes = false;
  for (const JsonFields& node : nodes) {
    if (node.count_or("lost", 0) > 0 || node.flag("endangers_messages"))
      throw Failure(EX_DATAERR, "The plan would drop messages.");
    for (const JsonFields& item : node.objects("plan"))
      has_changes |= !has_word(std::array{"warning", "skip"}, item.text("action"));
  }
  if (has_changes) throw Failure(kExitChanges, "The plan has changes.");
}

void reload_configuration(const Invocation& call) {
  constexpr const char* kPath = "configuration/reload";
  const bool has_file = call.words.size() > 1;
  if (has_file && !call.has("dry-run"))
    throw Failure(
        EX_USAGE,
        "FILE needs --dry-run. To apply it, replace the broker's own file and run `reload`.");
  if (call.has("detailed-exitcode") && !call.has("dry-run"))
    throw Failure(EX_USAGE, "--detailed-exitcode needs --dry-run.");
  std::error_code unknown;
  if (has_file && std::filesystem::is_directory(call.words[1], unknown))
    throw Failure(EX_USAGE, call.words[1] + " is a directory. Name one file in it.");
  // Exit code 65 must not stand for anything but a loss.
  if (has_file && call.has("detailed-exitcode") && call.words[1] != "-" &&
      !std::ifstream(call.words[1]))
    throw Failure(EX_NOINPUT, "cannot read " + call.words[1]);
  const auto response = call.send(
      "POST", kPath, server::json_object([&](JsonWriter& out) {
        out.field("dry_run", call.has("dry-run")).field("allow_loss", call.has("allow-loss"));
        if (!has_file) return;
        // The broker also looks at the name of the file's directory.
        const std::string& file = call.words[1];
        out.field("text", read_file(file))
            .field("name", file == "-"
                               ? file
                               : std::filesystem::absolute(file).lexically_normal().string());
      }));
  if (response.status != 409) call.require_success(response, kPath);
  const Rows nodes = JsonFields::parse(response.body).objects("nodes");
  if (call.wants_json()) {
    print_out("{}\n", response.body);
  } else {
    for (const JsonFields& node : nodes) print_reload_report(call, node);
  }
  const auto has = [&nodes](std::string_view result) {
    return std::ranges::any_of(nodes,
                               [&](const JsonFields& it) { return it.text("result") == result; });
  };
  if (has("failed")) throw Failure(EX_CONFIG, "The configuration cannot be applied.");
  if (has("would_lose")) throw Failure(EX_DATAERR, "The reload needs --allow-loss.");
  if (has("unreachable")) throw Failure(EX_UNAVAILABLE, "Some nodes did not answer.");
  if (call.has("detailed-exitcode")) exit_by_plan(nodes);
}

}  // namespace

Command reload_command() {
  return {
      .usage = "reload [FILE]",
      .summary = "Apply the configuration file, or preview that",
      .description =
          "Applies the broker's file on every node of a cluster, and prints the plan. "
          "It applies nothing, with exit code 78 if the file cannot be applied, or 65 if a new "
          "change would drop messages at once. A change that would drop them later is held "
          "back. The exit code is 69 if a node does not answer.\n"
          "With `--dry-run`, FILE stands in for the broker's file, for the included file of "
          "the same name, or for a new file in an included directory. That does not work with "
          "`--url`. The FILE `-` is standard input.",
      .example = "reload --dry-run",
      .options = {{"dry-run", "", "Report what would change, and change nothing."},
                  {"allow-loss", "", "Apply the file even if that drops messages."},
                  {"detailed-exitcode", "",
                   "With --dry-run: exit with 0 for no change, 2 for changes, and 65 for a loss."}},
      .run = reload_configuration};
}

}  // namespace leveret::ctl
