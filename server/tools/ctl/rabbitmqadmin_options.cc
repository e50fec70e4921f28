#include "server/tools/ctl/rabbitmqadmin_options.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <fmt/format.h>
#include <fstream>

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

constexpr auto kAdminOptions = std::to_array<AdminOption>({{"host", 'H'},
                                                           {"port", 'P'},
                                                           {"path-prefix"},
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

// In a container these name the only user that there is.
std::string default_login(const std::string& what) {
  for (const char* prefix : {"LEVERET_DEFAULT_", "RABBITMQ_DEFAULT_"}) {
    if (const char* value = std::getenv((prefix + what).c_str())) return value;
  }
  return "guest";
}

}  // namespace

AdminOptions::AdminOptions(const std::vector<std::string>& arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& text = arguments[i];
    if (text.size() < 2 || text[0] != '-') {
      words.push_back(text);
      continue;
    }
    const bool is_long = text[1] == '-';
    const std::string name = text.substr(0, is_long ? text.find('=') : 2);
    const auto* known =
        std::find_if(kAdminOptions.begin(), kAdminOptions.end(), [&](const AdminOption& it) {
          return is_long ? it.name == name.substr(2) : it.letter == name[1];
        });
    const bool joined = text != name;
    if (known == kAdminOptions.end() ||
        (known->has_value ? !joined && ++i == arguments.size() : joined))
      throw Failure(1, name + " is no option, or lacks its value");
    given_.emplace(known->name,
                   joined ? text.substr(name.size() + (is_long ? 1 : 0)) : arguments[i]);
  }
  read_file_section();
}

void AdminOptions::read_file_section() {
  const char* home = std::getenv("HOME");
  const std::string path =
      get("config", fmt::format("{}/.rabbitmqadmin.conf", home == nullptr ? "" : home));
  if (!has("config") && !has("node") && !std::ifstream(path)) return;
  const std::string wanted = "[" + get("node", "default") + "]";
  bool inside = false;
  bool found = false;
  for (const std::string& line : split_words(read_file(path), "\r\n")) {
    if (line.starts_with('[')) inside = line.starts_with(wanted);
    found |= inside;
    const std::size_t equals = line.find_first_of("=:");
    if (!inside || equals == line.npos) continue;
    std::string key = boost::trim_copy(line.substr(0, equals));
    const std::string value = boost::trim_copy(line.substr(equals + 1));
    std::replace(key.begin(), key.end(), '_', '-');
    if (key == "hostname") key = "host";
    if (value != "False" && value != "false" && !given_.contains(key)) given_.emplace(key, value);
  }
  if (!found && has("node")) throw Failure(1, path + " has no section " + wanted);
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
  std::vector arguments{
      fmt::format("--url={}://{}:{}@{}{}", url->scheme, percent_encode(user),
                  percent_encode(password), url->authority(), get("path-prefix", url->path)),
      "--timeout=" + get("request-timeout", "120"), "--ca=" + get("ssl-ca-cert-file"),
      "--cert=" + get("ssl-cert-file"), "--key=" + get("ssl-key-file")};
  if (has("ssl-insecure")) arguments.emplace_back("--insecure");
  return Invocation(arguments);
}

}  // namespace leveret::ctl
