#include "server/tools/ctl/migrate/settings.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fmt/format.h>
#include <string_view>

#include "protocol/base/words.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/interaction.h"

namespace leveret::ctl::migration {
namespace {

constexpr std::string_view kEscapeAdvice =
    "In a password, write / ? # % and a space as %2F %3F %23 %25 %20, or use --password-file.";

// Empty unless the scheme is `plain_scheme`, or that with an "s".
std::optional<Url> broker_url(const std::string& text, const std::string& plain_scheme) {
  std::optional<Url> url = parse_url(text);
  if (!url || url->host.empty()) return std::nullopt;
  if (url->scheme != plain_scheme && url->scheme != plain_scheme + "s") return std::nullopt;
  // An unescaped "/" or "?" in the password has ended the host too early.
  if (text.find('@', text.find_first_of("/?", url->scheme.size() + 3)) != text.npos)
    return std::nullopt;
  return url;
}

std::string password_of(const Invocation& call, const Url& url) {
  if (call.has("password-file")) {
    if (!url.password.empty())
      throw Failure(EX_USAGE, "Give the password in the URL or with --password-file, not both.");
    std::string password = read_file(call.option("password-file"));
    password.erase(password.find_last_not_of("\r\n") + 1);
    return password;
  }
  if (!url.password.empty()) return url.password;
  const auto typed = read_password(fmt::format("RabbitMQ password of user '{}': ", *url.user));
  if (!typed) {
    throw Failure(EX_USAGE,
                  "The URL has no password. Use --password-file FILE, or run the command on a "
                  "terminal to type it.");
  }
  return *typed;
}

Url management_url(const Invocation& call) {
  std::optional<Url> url = broker_url(call.words.at(1), "http");
  if (!url || url->user.value_or("").empty() || !url->query.empty()) {
    throw Failure(EX_USAGE,
                  fmt::format("Give RabbitMQ's management URL with an administrator, such "
                              "as http://admin@rabbit.example.com:15672. {}",
                              kEscapeAdvice));
  }
  // People paste the address of the management UI, or that of the API.
  url->path.erase(std::min(url->path.find('#'), url->path.size()));
  for (const std::string_view end : {"/", "/api"}) {
    if (url->path.ends_with(end)) url->path.resize(url->path.size() - end.size());
  }
  if (url->port == 0 && url->scheme == "http" && url->path.empty()) url->port = 15672;
  url->password = password_of(call, *url);
  return *url;
}

Url amqp_url(const Invocation& call, const Url& management) {
  std::optional<Url> url = broker_url(call.option("amqp-url"), "amqp");
  if (!url || url->path.size() > 1) {
    throw Failure(EX_USAGE,
                  fmt::format("--amqp-url is amqp://HOST:PORT or amqps://HOST:PORT, without a "
                              "vhost. {}",
                              kEscapeAdvice));
  }
  if (!url->user) url->user = management.user;
  if (url->user == management.user && url->password.empty()) url->password = management.password;
  if (url->port == 0) url->port = url->scheme == "amqps" ? 5671 : 5672;
  return *url;
}

// The broker reads these files too, and has another working directory.
std::string absolute_file(const Invocation& call, const char* option) {
  return call.option(option).empty() ? "" : std::filesystem::absolute(call.option(option)).string();
}

std::uint32_t number_option(const Invocation& call, const char* option, std::uint32_t otherwise,
                            std::uint32_t least, std::uint32_t most) {
  if (!call.has(option)) return otherwise;
  const auto number = whole_number<std::uint32_t>(call.option(option));
  if (!number || *number < least || *number > most)
    throw Failure(EX_USAGE, fmt::format("--{} is a number from {} to {}.", option, least, most));
  return *number;
}

}  // namespace

Settings read_settings(const Invocation& call) {
  if (!call.option("formatter", "table").ends_with("table"))
    throw Failure(EX_USAGE, "migrate prints text only. Leave --formatter out.");
  Settings settings;
  // Twice this many shovels may exist, and a broker allows 1,000.
  settings.parallel = number_option(call, "parallel", 32, 1, 256);
  settings.quiet_period = std::chrono::seconds(number_option(call, "quiet-period", 10, 0, 86'400));
  settings.timeout = call.timeout();
  settings.dry_run = call.has("dry-run");
  settings.force = call.has("force");
  if (call.has("vhost")) settings.vhost = call.option("vhost");
  if (call.has("move")) {
    std::string error;
    settings.move = config::Pattern::compile("^(?:" + call.option("move") + ")$", &error);
    if (!config::Pattern::compile(call.option("move"), &error) || !settings.move)
      throw Failure(EX_USAGE, fmt::format("--move is not a regular expression: {}.", error));
  }
  settings.tls.ca_file = absolute_file(call, "source-ca");
  settings.tls.certificate.file = absolute_file(call, "source-cert");
  settings.tls.certificate.key_file = absolute_file(call, "source-key");
  settings.tls.verify = !call.has("source-insecure");
  settings.management = management_url(call);
  if (call.has("amqp-url")) settings.amqp = amqp_url(call, settings.management);
  const bool uses_tls =
      settings.management.scheme == "https" || (settings.amqp && settings.amqp->scheme == "amqps");
  for (const char* option : {"source-ca", "source-cert", "source-key", "source-insecure"}) {
    if (call.has(option) && !uses_tls)
      throw Failure(EX_USAGE, fmt::format("--{} needs an https or amqps URL.", option));
  }
  return settings;
}

}  // namespace leveret::ctl::migration
