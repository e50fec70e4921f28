#include "server/tools/ctl/rabbitmqadmin/options.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <fmt/format.h>
#include <fstream>
#include <utility>

#include <boost/algorithm/string/trim.hpp>

#include "protocol/base/words.h"
#include "server/tools/ctl/files.h"

namespace leveret::ctl {
namespace {

struct AdminOption {
  std::string_view name;
  char letter = '\0';
  bool has_value = true;
};

constexpr auto kAdminOptions =
    std::to_array<AdminOption>({{"host", 'H'},
                                {"port", 'P'},
                                {"path-prefix"},
                                {"api-prefix"},  // v2's meaning of --path-prefix
                                {"base-uri", 'U'},
                                {"vhost", 'V'},
                                {"username", 'u'},
                                {"password", 'p'},
                                {"config", 'c'},
                                {"node", 'N'},
                                {"ssl-key-file"},
                                {"ssl-cert-file"},
                                {"ssl-ca-cert-file"},
                                {"request-timeout", 't'},
                                {"format", 'f'},
                                {"sort", 'S'},
                                {"depth", 'd'},
                                {"sort-reverse", 'R', false},
                                {"quiet", 'q', false},
                                {"ssl", 's', false},
                                {"ssl-insecure", 'k', false},
                                {"help", 'h', false},
                                {"version", '\0', false}});

// In a container, these variables name the only user.
std::string default_login(const std::string& what) {
  for (const char* prefix : {"LEVERET_DEFAULT_", "RABBITMQ_DEFAULT_"}) {
    if (const char* value = std::getenv((prefix + what).c_str())) return value;
  }
  return "guest";
}

// "--name" of "--name=value", and "-n" of "-nvalue".
std::string option_name_in(const std::string& argument) {
  return argument.substr(0, argument.starts_with("--") ? argument.find('=') : 2);
}

const AdminOption* find_admin_option(const std::string& name, bool may_abbreviate) {
  std::vector<const AdminOption*> longer;
  for (const AdminOption& option : kAdminOptions) {
    if (name.starts_with("--") ? option.name == name.substr(2) : option.letter == name[1])
      return &option;
    if (name.starts_with("--") && option.name.starts_with(name.substr(2)))
      longer.push_back(&option);
  }
  return may_abbreviate && longer.size() == 1 ? longer.front() : nullptr;
}

// v2 takes the whole prefix of the API, and v1 the part before /api.
std::string without_api_suffix(std::string prefix) {
  if (!prefix.starts_with('/')) prefix.insert(0, "/");
  if (prefix.ends_with('/')) prefix.pop_back();
  if (prefix.ends_with("/api")) prefix.resize(prefix.size() - 4);
  return prefix;
}

bool is_quoted(std::string_view value) {
  return value.find_first_of("\"'") == 0 && value.size() > 1 && value.back() == value.front();
}

// A TOML value on one line, without its quotes or a comment after it.
std::string toml_value(const std::string& value) {
  if (value.find_first_of("\"'") != 0) return boost::trim_copy(value.substr(0, value.find('#')));
  std::string text;
  for (std::size_t i = 1; i < value.size() && value[i] != value[0]; ++i) {
    if (value[0] == '"' && value[i] == '\\' && i + 1 < value.size()) ++i;
    text += value[i];
  }
  return text;
}

}  // namespace

std::size_t v1_option_length(const std::string& argument, bool may_abbreviate) {
  const std::string name = option_name_in(argument);
  const AdminOption* option = find_admin_option(name, may_abbreviate);
  if (option == nullptr) return 0;
  return option->has_value && name == argument ? 2 : 1;
}

std::string take_admin_value(CommandLine& line) {
  if (!line.has_value()) throw Failure(1, "The option " + line.name() + " needs a value");
  return line.value();
}

AdminOptions::AdminOptions(const std::vector<std::string>& arguments) {
  for (CommandLine line(arguments); line.next();) {
    const std::string& argument = line.argument();
    if (!line.is_option()) {
      words.push_back(argument);
      continue;
    }
    const std::string name = option_name_in(argument);
    const AdminOption* option = find_admin_option(name, /*may_abbreviate=*/true);
    if (option == nullptr) throw Failure(1, "Unknown option " + name);
    if (name != argument) {
      if (!option->has_value) throw Failure(1, "The option " + name + " takes no value");
      given_.emplace(option->name, argument.substr(name.size() + (name.starts_with("--") ? 1 : 0)));
    } else {
      given_.emplace(option->name, option->has_value ? take_admin_value(line) : argument);
    }
  }
  read_environment();
  read_file_section();
}

// These are v2's variables. They apply to both syntaxes, because `list queues` is valid in both.
void AdminOptions::read_environment() {
  const Query options{{"CONFIG_FILE_PATH", "config"}, {"NODE_ALIAS", "node"},
                      {"TARGET_HOST", "host"},        {"TARGET_PORT", "port"},
                      {"TARGET_VHOST", "vhost"},      {"API_PATH_PREFIX", "api-prefix"},
                      {"BASE_URI", "base-uri"},       {"USE_TLS", "ssl"},
                      {"USERNAME", "username"},       {"PASSWORD", "password"}};
  for (const auto& [variable, option] : options) {
    const char* value = std::getenv(("RABBITMQADMIN_" + variable).c_str());
    if (value == nullptr || *value == '\0' || given_.contains(option)) continue;
    if (option != "ssl" || std::string_view(value) != "false") given_.emplace(option, value);
  }
}

void AdminOptions::read_file_section() {
  const char* home = std::getenv("HOME");
  const std::string path =
      get("config", fmt::format("{}/.rabbitmqadmin.conf", home == nullptr ? "" : home));
  if (!has("config") && !has("node") && !std::ifstream(path)) return;
  const std::string wanted = "[" + get("node", "default") + "]";
  bool inside = false;
  bool found = false;
  bool is_toml = false;
  std::vector<std::pair<std::string, std::string>> entries;
  for (const std::string& line : split_words(read_file(path), "\r\n")) {
    if (line.starts_with('[')) inside = line.starts_with(wanted);
    found |= inside;
    const std::size_t equals = line.find_first_of("=:");
    if (!inside || equals == line.npos) continue;
    const auto& [key, value] = entries.emplace_back(boost::trim_copy(line.substr(0, equals)),
                                                    boost::trim_copy(line.substr(equals + 1)));
    // v1's INI format has no quotes, but a password there may contain some.
    is_toml |= key != "password" && is_quoted(value);
  }
  if (!found && has("node")) throw Failure(1, path + " has no section " + wanted);
  Query aliases{{"hostname", "host"}};
  if (is_toml) {
    aliases.insert({{"tls", "ssl"},
                    {"virtual-host", "vhost"},
                    {"path-prefix", "api-prefix"},
                    {"ca-certificate-bundle-path", "ssl-ca-cert-file"},
                    {"client-certificate-file-path", "ssl-cert-file"},
                    {"client-private-key-file-path", "ssl-key-file"}});
  }
  for (auto& [key, value] : entries) {
    std::replace(key.begin(), key.end(), '_', '-');
    key = value_or(aliases, key, key);
    if (is_toml) value = toml_value(value);
    if (value != "False" && value != "false" && !given_.contains(key)) given_.emplace(key, value);
  }
}

Invocation AdminOptions::broker() const {
  const std::string host = get("host", "localhost");
  const auto url =
      parse_url(get("base-uri", fmt::format("{}://{}:{}", has("ssl") ? "https" : "http",
                                            host.find(':') == host.npos ? host : "[" + host + "]",
                                            get("port", "15672"))));
  if (!url) throw Failure(1, "the broker's address is malformed");
  const std::string user = url->user.value_or(get("username", default_login("USER")));
  const std::string password = url->user ? url->password : get("password", default_login("PASS"));
  const std::string prefix =
      get("path-prefix", has("api-prefix") ? without_api_suffix(get("api-prefix")) : url->path);
  std::vector arguments{fmt::format("--url={}://{}:{}@{}{}", url->scheme, percent_encode(user),
                                    percent_encode(password), url->authority(), prefix),
                        "--timeout=" + get("request-timeout", "120"),
                        "--ca=" + get("ssl-ca-cert-file"), "--cert=" + get("ssl-cert-file"),
                        "--key=" + get("ssl-key-file")};
  if (has("ssl-insecure")) arguments.emplace_back("--insecure");
  return Invocation(arguments);
}

}  // namespace leveret::ctl
