#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "server/core/clients/blocking_client.h"
#include "server/ha/backup/downloads.h"
#include "server/links/shovels/shovels.h"
#include "server/management/api/limits.h"
#include "server/management/statistics/history.h"
#include "server/runtime/http/message.h"
#include "server/runtime/json/fields.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// What the API works on.
struct Management {
  Node& node;
  History& history;
  Shovels& shovels;
  std::function<void()> shut_down;
  std::shared_ptr<backup::Downloads> backups = std::make_shared<backup::Downloads>();
};

// Thrown by endpoints. std::invalid_argument stands for 400, and OperationRefused for the status
// that fits its code.
struct ApiError : std::runtime_error {
  ApiError(int code, const char* word, const std::string& reason)
      : std::runtime_error(reason), status(code), error(word) {}
  static ApiError not_found() { return {404, "Object Not Found", "Not Found"}; }
  static ApiError not_authorised(const std::string& reason = "Access refused.") {
    return {401, "not_authorised", reason};
  }

  int status;
  const char* error;
};

// The tag that an endpoint asks for. An administrator has all, and each includes kManagement.
// kAnyone needs no login, and its call has a user without a name.
enum class Role : std::uint8_t { kManagement, kPolicymaker, kMonitoring, kAdministrator, kAnyone };

// One request of a user who has logged in. It lives on a worker, and all of it may block.
class Call {
 public:
  using Write = std::function<void(JsonWriter&)>;

  Call(Management& of, const HttpRequest& http, Identity who);

  // A part of the path, by its name in the endpoint's pattern.
  const std::string& operator[](const std::string& name) const { return parts.at(name); }
  std::optional<std::string> part(const std::string& name) const;
  // The same, with amq.default as the empty name.
  std::string exchange(const std::string& name) const {
    return parts.at(name) == "amq.default" ? "" : parts.at(name);
  }
  std::string query(std::string_view key) const { return value_or(request.query, key); }
  bool asks(std::string_view key) const { return query(key) == "true"; }
  // For a switch whose misreading would do harm, such as dry_run. Throws std::invalid_argument for
  // a value that is neither true nor false.
  bool switch_or(const std::string& key, bool otherwise) const;
  const JsonFields& body();

  bool has(Role role) const;
  bool may_enter(const std::string& vhost);
  // Whether the user sees its name, limits and totals.
  bool sees(const std::string& vhost) { return has(Role::kMonitoring) || may_enter(vhost); }
  // Whether the user sees its queues, exchanges, bindings and policies, as in RabbitMQ.
  bool sees_into(const std::string& vhost) { return has(Role::kAdministrator) || may_enter(vhost); }
  bool sees(const ConnectionState& session) const { return sees_clients_of(session.user); }
  bool sees_clients_of(const std::string& name) const {
    return has(Role::kMonitoring) || name == user.name;
  }
  bool may(const std::string& vhost, config::Access access, std::string_view kind,
           std::string_view name);
  // Whether the user has the permissions that an operation needs. May ask the auth service.
  bool passes(const std::string& vhost,
              const std::function<ErrorResult(const AccessCheck&)>& check);
  // For long work: the functions above then follow the permissions of now.
  void forget_rights() { rights_.clear(); }
  // "may_configure", "may_write" and "may_read" of an object in the vhost of the path.
  void write_rights(JsonWriter& out, std::string_view kind, std::string_view name,
                    bool accessible = true);

  // For every step of long work. Throws 503 after the deadline, when the client has gone, and when
  // the broker shuts down.
  void check_time() const;

  // Acts as this user in the vhost of the path. Throws OperationRefused.
  BlockingClient client() const;

  // An object, cut to `columns`.
  HttpResponse object(const Write& write) const;

  Management& management;
  Node& node;
  const History& history;
  const HttpRequest& request;
  const Identity user;
  const std::shared_ptr<const config::Catalog> catalog;  // as the request has found it
  const JsonColumns columns;
  std::map<std::string, std::string> parts;
  MonotonicMs started_at;
  MonotonicMs time_max_ms = kRequestTimeMs;
  std::size_t list_max = list_bytes_max();  // bytes

 private:
  const config::Rights* rights_in(const std::string& vhost);

  std::optional<JsonFields> body_;
  std::map<std::string, std::shared_ptr<const config::Rights>> rights_;
};

inline HttpResponse created_if(bool is_new) {
  return HttpResponse(is_new ? 201 : 204);
}

// These throw 404 for what is not there.
inline void require_found(bool is_there) {
  if (!is_there) throw ApiError::not_found();
}
template <typename Thing>
Thing& found(Thing* thing) {
  require_found(thing != nullptr);
  return *thing;
}

}  // namespace leveret::server
