#include "server/core/auth/auth_service.h"

#include <chrono>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/runtime/net/tls_context.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

class HttpAccessSource final : public AccessSource {
 public:
  HttpAccessSource(std::shared_ptr<const AuthService> service, Query who)
      : service_(std::move(service)), who_(std::move(who)) {}

  std::optional<bool> ask(const AccessQuestion& question,
                          const Requester& requester) const override {
    const config::HttpAuthSettings& settings = service_->settings();
    Query form = who_;
    if (question.kind == AccessQuestion::Kind::kVhost) {
      form.emplace("ip", question.name);
      return service_->request(settings.vhost_url, form, requester).allowed;
    }
    form.insert({{"resource", question.resource},
                 {"name", question.name},
                 {"permission", question.permission()}});
    if (question.kind == AccessQuestion::Kind::kResource)
      return service_->request(settings.resource_url, form, requester).allowed;
    form.emplace("routing_key", question.routing_key);
    for (const auto& [name, value] : who_) {
      if (name != "tags") form.emplace("variable_map." + name, value);
    }
    return service_->request(settings.topic_url, form, requester).allowed;
  }

  bool decides_topics() const override { return !service_->settings().topic_url.empty(); }

 private:
  const std::shared_ptr<const AuthService> service_;
  const Query who_;
};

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

std::shared_ptr<const config::Rights> service_rights(std::shared_ptr<const AuthService> service,
                                                     const Identity& user, const std::string& vhost,
                                                     const std::string& client_id) {
  Query who{{"username", user.name},
            {"vhost", vhost},
            {"tags", fmt::to_string(fmt::join(user.tags, " "))}};
  if (!client_id.empty()) who.emplace("client_id", client_id);
  return std::make_shared<ServiceRights>(
      std::make_shared<HttpAccessSource>(std::move(service), std::move(who)));
}

}  // namespace leveret::server
