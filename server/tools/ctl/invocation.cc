#include "server/tools/ctl/invocation.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "protocol/base/command_line.h"
#include "protocol/base/words.h"
#include "server/runtime/net/local_socket.h"
#include "server/tools/ctl/command_table.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

constexpr std::uint64_t kResponseBytesMax = 1U << 30;
constexpr const char* kUrlAdvice =
    "--url must be the management URL, such as http://USER:PASSWORD@HOST:15672.";

[[noreturn]] void refuse_unknown_option(std::string_view name) {
  std::vector<std::string> known;
  for (const CommandOption& option : all_options())
    known.push_back(fmt::format("--{}", option.name));
  throw Failure(EX_USAGE, fmt::format("Unknown option {}.{}", name, did_you_mean(name, known)));
}

// `words` are those that stand before the option.
bool may_take_yes(const std::vector<std::string>& words) {
  const Command* command = words.empty() ? nullptr : find_command(command_table(), words[0]);
  return words.empty() || (command != nullptr && command->has_option("yes"));
}

int exit_code_for(const server::HttpResponse& response, const JsonFields& error) {
  if (response.status == 401) return EX_NOPERM;
  if (response.status == 409 && error.text_or("error") == "refused") return EX_DATAERR;
  return error.text_or("error") == "stopped" ? EX_USAGE : EX_UNAVAILABLE;
}

}  // namespace

Rows parse_rows(const std::string& json) {
  return JsonFields::parse("{\"rows\":" + json + "}").objects("rows");
}

Invocation::Invocation(const std::vector<std::string>& arguments) {
  parse_arguments(arguments);
  for (const auto& [name, variable] :
       {std::pair("url", "LEVERET_URL"), {"data-dir", "LEVERET_DATA_DIR"}}) {
    if (const char* value = std::getenv(variable);
        value != nullptr && !has("url") && !has("data-dir"))
      options_.emplace(name, value);
  }
  if (!has_word(std::array{"table", "pretty_table", "json", "csv"}, option("formatter", "table")))
    throw Failure(EX_USAGE, "--formatter must be table, pretty_table, json or csv.");
}

void Invocation::parse_arguments(const std::vector<std::string>& arguments) {
  for (CommandLine line(arguments); line.next();) {
    const std::string& argument = line.argument();
    const bool is_long = argument.starts_with("--");
    const std::string name = is_long ? line.name() : argument;
    if (name == "--") {
      while (line.next()) words.push_back(line.argument());
      return;
    }
    const std::optional<CommandOption> known = find_option(name);
    // An argument such as a password may start with one dash.
    if (!known || (name == "-y" && !may_take_yes(words))) {
      if (is_long) refuse_unknown_option(name);
      words.push_back(argument);
    } else if (known->value.empty() && name == argument) {
      options_.emplace(known->name, "");
    } else if (line.has_value()) {
      options_.emplace(known->name, line.value());
    } else {
      throw Failure(EX_USAGE, fmt::format("The option {} needs a value: {}.", name, known->value));
    }
  }
}

bool Invocation::is_interactive() const {
  return !as_rabbitmq_tool && option("formatter", "table") == "table" && is_terminal(stdout);
}

std::chrono::seconds Invocation::timeout() const {
  if (option("timeout") == "infinity") return std::chrono::years(1);
  const auto seconds = whole_number<std::uint32_t>(option("timeout", "60"));
  if (!seconds) throw Failure(EX_USAGE, "--timeout must be a number of seconds, or infinity.");
  return std::chrono::seconds(*seconds);
}

Invocation Invocation::with_timeout_at_most(std::chrono::seconds limit) const {
  Invocation limited = *this;
  limited.options_.erase("timeout");
  limited.options_.emplace("timeout", std::to_string(std::min(timeout(), limit).count()));
  return limited;
}

std::uint64_t Invocation::count_limit() const {
  if (!has("count")) return UINT64_MAX;
  const auto count = whole_number<std::uint64_t>(option("count")).value_or(0);
  if (count == 0) throw Failure(EX_USAGE, "--count must be a number above 0.");
  return count;
}

std::string Invocation::placeholder(char letter) const {
  if (letter == 'v') return option("vhost", "/");
  if (letter == 'n') return get("process").text("node");
  if (letter == 'p') return option("priority", "0");
  if (letter == 't') return std::to_string(timeout().count());
  if (letter == '*') return fmt::to_string(fmt::join(words.begin() + 2, words.end(), ", "));
  return words.at(static_cast<std::size_t>(letter - '0'));
}

std::string Invocation::fill(std::string_view pattern, bool is_path) const {
  std::string text;
  for (std::size_t at = pattern.find('{'); at != pattern.npos; at = pattern.find('{')) {
    const char which = pattern[at + 1];
    const std::string value = placeholder(which);
    // Without its last segment, the path would name all objects of a kind.
    if (is_path && value.empty()) throw Failure(EX_USAGE, "A name must not be empty.");
    text.append(pattern.substr(0, at)).append(is_path ? percent_encode(value) : value);
    pattern.remove_prefix(at + 3);
  }
  return text.append(pattern);
}

void Invocation::announce(std::string_view pattern) const {
  if (!pattern.empty() && is_verbose())
    print_out("{}{}\n", fill(pattern), pattern.ends_with('.') ? "" : " ...");
}

void Invocation::poll_until(const std::function<bool()>& condition) const {
  for (const auto until = std::chrono::steady_clock::now() + timeout(); !condition();) {
    if (std::chrono::steady_clock::now() >= until)
      throw Failure(EX_TEMPFAIL,
                    fmt::format("The command timed out after {} seconds.", timeout().count()));
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

std::string Invocation::data_directory() const {
  return has("data-dir") ? option("data-dir") : find_data_directory();
}

server::HttpResponse Invocation::send_to_url(const server::HttpRequest& request) const {
  std::optional<Url> url = parse_url(option("url"));
  if (!url) throw Failure(EX_USAGE, kUrlAdvice);
  if (url->scheme.starts_with("amqp"))
    throw Failure(EX_UNAVAILABLE, fmt::format("This is an AMQP URL. {}", kUrlAdvice));
  if (url->path.ends_with('/')) url->path.pop_back();
  std::shared_ptr<server::TlsContext> tls;
  if (url->scheme == "https") {
    tls = std::make_shared<server::TlsContext>(server::TlsClientSettings{
        option("ca"), {option("cert"), option("key"), ""}, !has("insecure")});
  }
  return server::fetch(*url, tls, {timeout()}, request, kResponseBytesMax);
}

server::HttpResponse Invocation::send(const char* method, std::string_view path,
                                      const std::string& body) const {
  server::HttpRequest request;
  request.method = method;
  request.target = "/api/" + fill(path, /*is_path=*/true);
  request.headers["content-type"] = "application/json";
  request.body = body;
  const server::WaitTimeout wait{timeout()};
  try {
    if (has("url")) return send_to_url(request);
    const server::LocalSocket socket = server::connect_locally(data_directory());
    server::ClientStream stream(socket.descriptor, wait);
    request.headers["authorization"] = "Bearer " + socket.key;
    return server::fetch(stream, request, kResponseBytesMax);
  } catch (const Failure&) {
    throw;
  } catch (const server::TimedOut& error) {
    throw Failure(EX_TEMPFAIL, error.what());
  } catch (const std::runtime_error& error) {
    std::string message = error.what();
    // The usual cause is the AMQP port in the URL.
    if (has("url") && message.ends_with("not HTTP")) message.append("\n").append(kUrlAdvice);
    throw Failure(EX_UNAVAILABLE, message);
  }
}

void Invocation::require_success(const server::HttpResponse& response, std::string_view path,
                                 int missing) const {
  if (response.status < 300) return;
  if (response.status == 404) {
    throw Failure(missing,
                  explain_not_found(*this, fill(split_at(path, '?').first, /*is_path=*/true)));
  }
  const JsonFields error = JsonFields::parse(response.body.starts_with('{') ? response.body : "");
  throw Failure(exit_code_for(response, error),
                error.text_or("reason", fmt::format("The broker answered with HTTP status {}.",
                                                    response.status)));
}

server::HttpResponse Invocation::ask(const char* method, std::string_view path,
                                     const std::string& body, int missing) const {
  server::HttpResponse response = send(method, path, body);
  require_success(response, path, missing);
  return response;
}

}  // namespace leveret::ctl
