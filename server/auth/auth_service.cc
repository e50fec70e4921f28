#include "server/auth/auth_service.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cstddef>
#include <fmt/format.h>
#include <utility>

#include "server/http/client.h"
#include "server/process/log_area.h"

namespace leveret::server {
namespace {

const char* permission_name(config::Access access) {
  return std::array{"configure", "write", "read"}[static_cast<std::size_t>(access)];
}

}  // namespace

AuthService::AuthService(config::HttpAuthSettings settings) : settings_(std::move(settings)) {
  for (const std::string& url :
       {settings_.user_url, settings_.vhost_url, settings_.resource_url, settings_.topic_url}) {
    if (!tls_ && url.starts_with("https:"))
      tls_ = std::make_shared<TlsContext>(TlsClientSettings{settings_.ca_file});
  }
}

std::optional<std::vector<std::string>> AuthService::ask(const std::string& address,
                                                         const config::Query& question) const {
  config::Url url = config::parse_url(address).value();
  HttpRequest request;
  if (settings_.post) {
    request.method = "POST";
    request.headers["content-type"] = "application/x-www-form-urlencoded";
    request.body = config::encode_query(question);
  } else {
    url.query.insert(question.begin(), question.end());
  }
  try {
    const HttpResponse answer =
        fetch(url, tls_, {std::chrono::milliseconds(settings_.timeout_ms)}, request, 64 * 1024);
    if (answer.status != 200 && answer.status != 201)
      throw std::runtime_error("status " + std::to_string(answer.status));
    std::string text = answer.body;
    std::transform(text.begin(), text.end(), text.begin(),
                   [](unsigned char c) { return std::tolower(c); });
    const std::vector<std::string> words = config::split_words(text, " \t\r\n");
    if (!words.empty() && words.front() == "allow")
      return std::vector(words.begin() + 1, words.end());
    if (words.empty() || words.front() != "deny")
      throw std::runtime_error("expected allow or deny");
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kAuth)
        .error("no verdict from {}, which counts as deny: {}", url.shown(), error.what());
  }
  return std::nullopt;
}

ServiceRights::ServiceRights(std::shared_ptr<const AuthService> service, const Identity& user,
                             const std::string& vhost)
    : service_(std::move(service)),
      who_{{"username", user.name},
           {"vhost", vhost},
           {"tags", fmt::to_string(fmt::join(user.tags, " "))}} {}

bool ServiceRights::answer(const std::string& address, config::Query question) const {
  const std::string key = config::encode_query(question);
  if (const auto known = answers_->find(key); known != answers_->end()) return known->second;
  question.insert(who_.begin(), who_.end());
  RightUnknown unknown;
  unknown.ask = [service = service_, address, question] {
    return service->ask(address, question).has_value();
  };
  unknown.learn = [answers = answers_, key](bool allowed) { answers->emplace(key, allowed); };
  throw RightUnknown(std::move(unknown));
}

bool ServiceRights::allows_vhost(const std::string& client_host) const {
  return answer(service_->settings().vhost_url, {{"ip", client_host}});
}

bool ServiceRights::allows_resource(config::Access access, std::string_view kind,
                                    std::string_view name) const {
  return answer(service_->settings().resource_url,
                {{"resource", std::string(kind)},
                 {"name", std::string(name.empty() ? "amq.default" : name)},
                 {"permission", permission_name(access)}});
}

bool ServiceRights::allows_topic(config::Access access, std::string_view exchange,
                                 std::string_view routing_key) const {
  return !has_topic_permissions() ||
         answer(service_->settings().topic_url,
                {{"resource", "topic"},
                 {"name", std::string(exchange)},
                 {"permission", permission_name(access)},
                 {"routing_key", std::string(routing_key)},
                 {"variable_map.username", config::value_or(who_, "username")},
                 {"variable_map.vhost", config::value_or(who_, "vhost")}});
}

bool ask_until_known(const std::function<bool()>& check) {
  while (true) {
    try {
      return check();
    } catch (const RightUnknown& unknown) {
      unknown.learn(unknown.ask());
    }
  }
}

}  // namespace leveret::server
