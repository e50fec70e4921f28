#include <algorithm>
#include <array>
#include <cstdlib>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/rabbitmqadmin/syntaxes.h"
#include "server/tools/ctl/rabbitmqadmin/v2_commands.h"
#include "server/tools/ctl/terminal.h"

// Parses the command line of rabbitmqadmin v2.

namespace leveret::ctl {
namespace {

// One word of AdminV2Command::options.
struct AdminV2Option {
  explicit AdminV2Option(const std::string& text)
      : name(text.substr(0, text.find_first_of("!?="))),
        key(name),
        default_value(split_at(text, '=').second),
        has_default(text.find('=') != text.npos),
        is_required(text.ends_with('!')),
        is_flag(text.ends_with('?')) {
    std::replace(key.begin(), key.end(), '-', '_');
  }

  std::string name;
  std::string key;  // in AdminV2Call::arguments
  std::string default_value;
  bool has_default;
  bool is_required;
  bool is_flag;
};

std::vector<AdminV2Option> v2_options_of(const AdminV2Command& command) {
  const std::vector<std::string> words = split_words(command.options, " ");
  return {words.begin(), words.end()};
}

const AdminV2Command* find_v2_command(const std::string& name) {
  for (const AdminV2Command& command : admin_v2_commands()) {
    if (has_word(split_words(command.names, "|"), name)) return &command;
  }
  return nullptr;
}

bool has_v2_option(const std::vector<std::string>& words, const std::string& name) {
  const AdminV2Command* command = find_v2_command(fmt::to_string(fmt::join(words, " ")));
  return command != nullptr &&
         std::ranges::any_of(v2_options_of(*command),
                             [&](const AdminV2Option& it) { return "--" + it.name == name; });
}

class AdminV2Parser {
 public:
  explicit AdminV2Parser(const std::vector<std::string>& arguments) : line_(arguments) {
    const char* mode = std::getenv("RABBITMQADMIN_NON_INTERACTIVE_MODE");
    with_borders_ = mode == nullptr || std::string_view(mode) != "true";
    while (line_.next()) {
      const std::string& argument = line_.argument();
      if (!line_.is_option()) {
        add_word(argument);
      } else if (!take_command_option(argument)) {
        take_global_option(argument);
      }
    }
  }

  void run() {
    const std::string name = fmt::to_string(fmt::join(words_, " "));
    if (wants_help_ || words_.empty()) return print_admin_v2_help(name);
    if (command_ == nullptr) refuse_command(name);
    if (has_extra_words_)
      throw Failure(1, fmt::format("'{}' takes only options, as --KEY VALUE", name));
    for (const AdminV2Option& option : v2_options_of(*command_)) {
      if (option.has_default) given_.emplace(option.key, option.default_value);
      if (option.is_required && !given_.contains(option.key))
        throw Failure(1, fmt::format("'{}' needs the option --{}", name, option.name));
    }
    AdminOptions options(global_arguments_);
    given_["vhost"] = options.get("vhost", "/");
    command_->run({*command_, std::move(options), std::move(given_), with_borders_});
  }

 private:
  [[noreturn]] static void refuse_command(const std::string& name) {
    std::vector<std::string> known;
    for (const AdminV2Command& command : admin_v2_commands()) {
      for (const std::string& other : split_words(command.names, "|")) known.push_back(other);
    }
    throw Failure(1, fmt::format("Unknown command '{}'.{} The command `help` lists all commands.",
                                 name, did_you_mean(name, known)));
  }

  void add_word(const std::string& word) {
    if (word == "help") {
      wants_help_ = true;
    } else if (command_ != nullptr) {
      has_extra_words_ = true;
    } else {
      words_.push_back(word);
      command_ = find_v2_command(fmt::to_string(fmt::join(words_, " ")));
    }
  }

  // After the command, its own options win over global ones of the same name, such as --password.
  bool take_command_option(const std::string& argument) {
    if (command_ == nullptr) return false;
    for (const AdminV2Option& option : v2_options_of(*command_)) {
      if ("--" + option.name != (option.is_flag ? argument : line_.name())) continue;
      given_[option.key] = option.is_flag ? "true" : take_admin_value(line_);
      return true;
    }
    return false;
  }

  // Global options are translated to those of v1.
  void take_global_option(const std::string& argument) {
    const Query v1_flags{
        {"--use-tls", "--ssl"}, {"--tls", "--ssl"}, {"--insecure", "--ssl-insecure"}};
    const Query v1_names{{"--tls-ca-cert-file", "--ssl-ca-cert-file"},
                         {"--tls-cert-file", "--ssl-cert-file"},
                         {"--tls-key-file", "--ssl-key-file"},
                         {"--timeout", "--request-timeout"},
                         {"--path-prefix", "--api-prefix"}};
    const std::string name = line_.name();
    if (argument == "--help" || argument == "-h") {
      wants_help_ = true;
    } else if (argument == "--non-interactive") {
      with_borders_ = false;
    } else if (name == "--table-style") {
      with_borders_ = take_admin_value(line_) != "borderless" && with_borders_;
    } else if (v1_flags.contains(argument)) {
      global_arguments_.push_back(value_or(v1_flags, argument));
    } else if (v1_names.contains(name)) {
      global_arguments_.push_back(value_or(v1_names, name) + "=" + take_admin_value(line_));
    } else if (const std::size_t length = v1_option_length(argument, /*may_abbreviate=*/false);
               length > 0) {
      global_arguments_.push_back(argument);
      if (length == 2) global_arguments_.push_back(take_admin_value(line_));
    } else {
      refuse_option(name);
    }
  }

  [[noreturn]] void refuse_option(const std::string& name) const {
    if (command_ == nullptr && words_.size() >= 2) refuse_command(words_[0] + " " + words_[1]);
    std::vector<std::string> known;
    if (command_ != nullptr) {
      for (const AdminV2Option& option : v2_options_of(*command_))
        known.push_back("--" + option.name);
    }
    throw Failure(1, fmt::format("Unknown option {}.{}", name, did_you_mean(name, known)));
  }

  CommandLine line_;
  std::vector<std::string> words_;
  const AdminV2Command* command_ = nullptr;
  AdminArguments given_;
  std::vector<std::string> global_arguments_;
  bool with_borders_ = true;
  bool wants_help_ = false;
  bool has_extra_words_ = false;
};

}  // namespace

bool is_admin_v2(const std::vector<std::string>& arguments) {
  std::vector<std::string> words;
  for (CommandLine line(arguments); line.next();) {
    if (!line.is_option()) {
      words.push_back(line.argument());
      continue;
    }
    // --user is short for --username in v1, and an option of some commands in v2.
    const std::size_t length =
        v1_option_length(line.argument(), !has_v2_option(words, line.name()));
    if (length == 0) return true;
    if (length == 2) line.next();
  }
  if (words.empty()) return false;
  constexpr std::array kV1Verbs{"close",  "declare", "delete",  "export", "get", "help",
                                "import", "list",    "publish", "purge",  "show"};
  if (!has_word(kV1Verbs, words[0])) return true;
  // These start with a verb of v1 and may have only options that v1 knows, but are not valid there.
  constexpr std::array kOnlyV2{"publish message", "get messages", "close user_connections",
                               "list user_connections", "delete permissions"};
  return words.size() == 2 && has_word(kOnlyV2, words[0] + " " + words[1]);
}

void run_admin_v2(const std::vector<std::string>& arguments) {
  AdminV2Parser(arguments).run();
}

void print_admin_v2_help(std::string_view prefix) {
  print_out("\nCommands in the syntax of rabbitmqadmin v2:\n");
  for (const AdminV2Command& command : admin_v2_commands()) {
    const std::vector<std::string> names = split_words(command.names, "|");
    const auto name = std::find_if(names.begin(), names.end(),
                                   [&](const std::string& it) { return it.starts_with(prefix); });
    if (name == names.end()) continue;
    std::string usage = *name;
    for (const AdminV2Option& option : v2_options_of(command)) {
      const std::string text = "--" + option.name + (option.is_flag ? "" : " VALUE");
      usage += option.is_required ? " " + text : " [" + text + "]";
    }
    print_out("  {}\n", usage);
  }
}

}  // namespace leveret::ctl
