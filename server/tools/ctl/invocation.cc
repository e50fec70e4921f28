#include "server/tools/ctl/invocation.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <fmt/format.h>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "protocol/base/words.h"
#include "server/runtime/net/local_socket.h"
#include "server/tools/ctl/files.h"

namespace leveret::ctl {

Invocation::Invocation(const std::vector<std::string>& arguments) {
  const Query letters{{"-p", "--vhost"}, {"-n", "--node"},     {"-t", "--timeout"},
                      {"-q", "--quiet"}, {"-s", "--silent"},   {"-h", "--help"},
                      {"-P", "--pid"},   {"-l", "--longnames"}};
  bool only_words = false;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string text = value_or(letters, arguments[i], arguments[i]);
    if (only_words || !text.starts_with("--")) {
      words.push_back(arguments[i]);
      continue;
    }
    const auto [name, value] = split_at(std::string_view(text).substr(2), '=');
    if (name.empty()) {
      only_words = true;
    } else if (has_word(kFlags, name) || (has_word(kValued, name) && text.find('=') != text.npos)) {
      options_.emplace(name, value);
    } else if (has_word(kValued, name) && i + 1 < arguments.size()) {
      options_.emplace(name, arguments[++i]);
    } else {
      throw Failure(EX_USAGE, fmt::format("--{} is no option, or lacks its value", name));
    }
  }
  for (const auto& [name, variable] :
       {std::pair("url", "LEVERET_URL"), {"data-dir", "LEVERET_DATA_DIR"}}) {
    if (const char* value = std::getenv(variable);
        value != nullptr && !has("url") && !has("data-dir"))
      options_.emplace(name, value);
  }
  if (!has_word(std::array{"table", "pretty_table", "json", "csv"}, option("formatter", "table")))
    throw Failure(EX_USAGE, "--formatter is table, pretty_table, json or csv");
}

std::chrono::seconds Invocation::timeout() const {
  if (option("timeout") == "infinity") return std::chrono::years(1);
  const auto seconds = whole_number<std::uint32_t>(option("timeout", "60"));
  if (!seconds) throw Failure(EX_USAGE, "--timeout is a number of seconds");
  return std::chrono::seconds(*seconds);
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
    // Without its last part a path would name all of a kind.
    if (is_path && value.empty()) throw Failure(EX_USAGE, "a name is empty");
    text.append(pattern.substr(0, at)).append(is_path ? percent_encode(value) : value);
    pattern.remove_prefix(at + 3);
  }
  return text.append(pattern);
}

void Invocation::announce(std::string_view pattern) const {
  if (!pattern.empty() && is_verbose())
    fmt::print("{}{}\n", fill(pattern), pattern.ends_with('.') ? "" : " ...");
}

void Invocation::poll_until(const std::function<bool()>& condition) const {
  for (const auto until = std::chrono::steady_clock::now() + timeout(); !condition();) {
    if (std::chrono::steady_clock::now() >= until) throw Failure(EX_TEMPFAIL, "timed out");
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

std::string Invocation::data_directory() const {
  return has("data-dir") ? option("data-dir") : find_data_directory();
}

server::HttpResponse Invocation::send(const char* method, std::string_view path,
                                      const std::string& body) const {
  constexpr std::uint64_t kAnswerMax = 1U << 30;
  server::HttpRequest request;
  request.method = method;
  request.target = "/api/" + fill(path, /*is_path=*/true);
  request.headers["content-type"] = "application/json";
  request.body = body;
  const server::Patience patience{timeout()};
  std::optional<Url> url = parse_url(option("url"));
  if (has("url") && !url)
    throw Failure(EX_USAGE, "--url is http://USER:PASSWORD@HOST:PORT, or https");
  try {
    if (url) {
      if (url->path.ends_with('/')) url->path.pop_back();
      const auto tls =
          url->scheme == "https"
              ? std::make_shared<server::TlsContext>(server::TlsClientSettings{
                    option("ca"), {option("cert"), option("key"), ""}, !has("insecure")})
              : nullptr;
      return server::fetch(*url, tls, patience, request, kAnswerMax);
    }
    const server::LocalSocket socket = server::connect_locally(data_directory());
    server::ClientStream stream(socket.descriptor, patience);
    request.headers["authorization"] = "Bearer " + socket.key;
    return server::fetch(stream, request, kAnswerMax);
  } catch (const server::TimedOut& error) {
    throw Failure(EX_TEMPFAIL, error.what());
  } catch (const std::runtime_error& error) {
    throw Failure(EX_UNAVAILABLE, error.what());
  }
}

server::HttpResponse Invocation::ask(const char* method, std::string_view path,
                                     const std::string& body, int missing) const {
  server::HttpResponse response = send(method, path, body);
  if (response.status < 300) return response;
  if (response.status == 404)
    throw Failure(missing, "not found: " + fill(split_at(path, '?').first));
  const JsonFields error = JsonFields::parse(response.body.starts_with('{') ? response.body : "");
  const int code = response.status == 401                                          ? EX_NOPERM
                   : response.status == 409 && error.text_or("error") == "refused" ? EX_DATAERR
                   : error.text_or("error") == "stopped"                           ? EX_USAGE
                                                                                   : EX_UNAVAILABLE;
  throw Failure(code, error.text_or("reason", "status " + std::to_string(response.status)));
}

}  // namespace leveret::ctl
