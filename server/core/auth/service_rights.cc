#include "server/core/auth/service_rights.h"

#include <array>

namespace leveret::server {
namespace {

bool is_allowed(const PermissionUnknown& unknown, const Requester& requester) {
  try {
    if (const std::optional<bool> allowed = unknown.ask(requester)) return *allowed;
  } catch (const LoginBusy& busy) {
    throw AuthUnavailable(busy.what());
  }
  throw AuthUnavailable(kAuthUnavailableText);
}

}  // namespace

const char* AccessQuestion::permission() const {
  return std::array{"configure", "write", "read"}.at(static_cast<std::size_t>(access));
}

bool ServiceRights::answer(const AccessQuestion& question) const {
  for (const auto* answers : {&answers_->asked, &answers_->recalled}) {
    if (const auto known = answers->find(question); known != answers->end()) return known->second;
  }
  if (const std::optional<bool> allowed = source_->recall(question)) {
    if (answers_->recalled.size() >= Answers::kRecalledMax) answers_->recalled.clear();
    return answers_->recalled[question] = *allowed;
  }
  PermissionUnknown unknown;
  unknown.ask = [source = source_, question](const Requester& requester) {
    return source->ask(question, requester);
  };
  unknown.learn = [answers = answers_, question](bool allowed) {
    answers->asked.emplace(question, allowed);
  };
  throw PermissionUnknown(std::move(unknown));
}

bool ServiceRights::allows_vhost(const std::string& client_host) const {
  return answer({.kind = AccessQuestion::Kind::kVhost, .name = client_host});
}

bool ServiceRights::allows_resource(config::Access access, std::string_view kind,
                                    std::string_view name) const {
  return has_vhost_access() && answer({AccessQuestion::Kind::kResource, access, std::string(kind),
                                       std::string(name.empty() ? "amq.default" : name)});
}

bool ServiceRights::allows_topic(config::Access access, std::string_view exchange,
                                 std::string_view routing_key) const {
  return !has_topic_permissions() || answer({AccessQuestion::Kind::kTopic, access, "topic",
                                             std::string(exchange), std::string(routing_key)});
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
