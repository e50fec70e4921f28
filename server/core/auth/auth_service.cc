#include "server/core/auth/auth_service.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/runtime/net/tls_context.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

const char* permission_name(config::Access access) {
  return std::array{"configure", "write", "read"}[static_cast<std::size_t>(access)];
}

bool is_allowed(const PermissionUnknown& unknown, const Requester& requester) {
  try {
    if (const std::optional<bool> allowed = unknown.ask(requester)) return *allowed;
  } catch (const LoginBusy& busy) {
    throw AuthUnavailable(busy.what());
  }
  throw AuthUnavailable(kAuthUnavailableText);
}

// Null if nothing uses HTTPS, because loading the system's authorities takes time and memory.
std::shared_ptr<const TlsContext> tls_for_service(const config::HttpAuthSettings& settings) {
  for (const std::string& url : {settings.user_url, settings.vhost_url, settings.resource_url,
                                 settings.topic_url, settings.proxy_url}) {
    if (url.starts_with("https:"))
      return std::make_shared<TlsContext>(TlsClientSettings{settings.ca_file});
  }
  return nullptr;
}

}  // namespace

AuthService::AuthService(config::HttpAuthSettings settings)
    : settings_(std::move(settings)),
      client_(tls_for_service(settings_), settings_.proxy_url, settings_.no_proxy) {}

void AuthService::continue_from(const AuthService& before) {
  config::HttpAuthSettings old = before.settings_;
  old.proxy_url = settings_.proxy_url;
  old.no_proxy = settings_.no_proxy;
  if (settings_ == old) generation_ = before.generation_;
}

AuthService::Answer AuthService::request(const std::string& address, const Query& question,
                                         const Requester& requester) const {
  if (requester.has_left && requester.has_left())
    throw LoginBusy("the client disconnected before the auth service was asked", false);
  std::optional<WaitLimit::Place> place;
  if (requester.thread != Requester::Thread::kService)
    place.emplace(waiters_, value_or(question, "username"));
  OutboundRequest sent{.url = parse_url(address).value(),
                       .timeout = std::chrono::milliseconds(settings_.timeout_ms),
                       .body_max = 64 * 1024};
  if (settings_.post) {
    sent.form = question;
  } else {
    sent.url.query.insert(question.begin(), question.end());
  }
  try {
    const OutboundResponse answer = client_.fetch(sent);
    if (answer.status != 200 && answer.status != 201)
      throw std::runtime_error("status " + std::to_string(answer.status));
    const std::vector<std::string> words = split_words(lower_case(answer.body), " \t\r\n");
    if (!words.empty() && words.front() == "allow")
      return {true, std::vector(words.begin() + 1, words.end())};
    if (words.empty() || words.front() != "deny")
      throw std::runtime_error("expected allow or deny");
    return {false};
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kAuth).error("no valid answer from {}: {}", sent.url.shown(), error.what());
  }
  return {};
}

ServiceRights::ServiceRights(std::shared_ptr<const AuthService> service, const Identity& user,
                             const std::string& vhost, const std::string& client_id)
    : service_(std::move(service)),
      who_{{"username", user.name},
           {"vhost", vhost},
           {"tags", fmt::to_string(fmt::join(user.tags, " "))}} {
  if (!client_id.empty()) who_.emplace("client_id", client_id);
}

bool ServiceRights::answer(const std::string& address, Query question) const {
  const std::string key = encode_query(question);
  if (const auto known = answers_->find(key); known != answers_->end()) return known->second;
  question.insert(who_.begin(), who_.end());
  PermissionUnknown unknown;
  unknown.ask = [service = service_, address, question](const Requester& requester) {
    return service->request(address, question, requester).allowed;
  };
  unknown.learn = [answers = answers_, key](bool allowed) { answers->emplace(key, allowed); };
  throw PermissionUnknown(std::move(unknown));
}

bool ServiceRights::allows_vhost(const std::string& client_host) const {
  return answer(service_->settings().vhost_url, {{"ip", client_host}});
}

bool ServiceRights::allows_resource(config::Access access, std::string_view kind,
                                    std::string_view name) const {
  return has_vhost_access() && answer(service_->settings().resource_url,
                                      {{"resource", std::string(kind)},
                                       {"name", std::string(name.empty() ? "amq.default" : name)},
                                       {"permission", permission_name(access)}});
}

bool ServiceRights::allows_topic(config::Access access, std::string_view exchange,
                                 std::string_view routing_key) const {
  if (!has_topic_permissions()) return true;
  Query question{{"resource", "topic"},
                 {"name", std::string(exchange)},
                 {"permission", permission_name(access)},
                 {"routing_key", std::string(routing_key)}};
  for (const auto& [name, value] : who_) {
    if (name != "tags") question.emplace("variable_map." + name, value);
  }
  return answer(service_->settings().topic_url, std::move(question));
}

bool ask_until_known(const std::function<bool()>& check, const Requester& requester) {
  while (true) {
    try {
      return check();
    } catch (const PermissionUnknown& unknown) {
      unknown.learn(is_allowed(unknown, requester));
    }
  }
}

}  // namespace leveret::server
