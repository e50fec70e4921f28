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
#include "server/links/federation/federation.h"
#include "server/links/shovels/shovels.h"
#include "server/management/api/definitions/limits.h"
#include "server/management/api/messages/held_deliveries.h"
#include "server/management/statistics/history.h"
#include "server/runtime/http/message.h"
#include "server/runtime/json/fields.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// The components that the endpoints use.
struct Management {
  BrokerContext& node;
  History& history;
  Shovels& shovels;
  Federation& federation;
  std::function<void()> shut_down;
  std::shared_ptr<backup::Downloads> backups = std::make_shared<backup::Downloads>();
  std::shared_ptr<HeldDeliveries> deliveries =
      std::make_shared<HeldDeliveries>(node.loops.control());
};

// Thrown by endpoints. std::invalid_argument stands for 400, and OperationRefused for the status
// that fits its code.
struct ApiError : std::runtime_error {
  ApiError(int code, const char* word, const std::string& reason)
      : std::runtime_error(reason), status(code), error(word) {}
  static ApiError not_found() { return {404, "Object Not Found", "Not Found"}; }
  static ApiError unavailable(const std::string& reason) { return {503, "unavailable", reason}; }
  static ApiError not_authorised(const std::string& reason = "Access refused.") {
    return {401, "not_authorised", reason};
  }

  int status;
  const char* error;
};

// The user tag that an endpoint requires. An administrator has every role, and every role includes
// kManagement. kAnyone needs no login, and the user of such a call has an empty name.
enum class Role : std::uint8_t { kManagement, kPolicymaker, kMonitoring, kAdministrator, kAnyone };

// One request of an authenticated user. It is used by one worker thread, and every member function
// may block.
class Call {
 public:
  using Write = std::function<void(JsonWriter&)>;

  Call(Management& of, const HttpRequest& http, Identity who);

  // Returns a path parameter by its name in the endpoint's pattern.
  const std::string& operator[](const std::string& name) const { return parts.at(name); }
  std::optional<std::string> part(const std::string& name) const;
  // Returns a path parameter that names an exchange. "amq.default" becomes the empty name.
  std::string exchange(const std::string& name) const {
    return parts.at(name) == "amq.default" ? "" : parts.at(name);
  }
  std::string query(std::string_view key) const { return value_or(request.query, key); }
  bool asks(std::string_view key) const { return query(key) == "true"; }
  // Reads a boolean query parameter for which a typo would do harm, such as dry_run. Throws
  // std::invalid_argument for a value that is neither true nor false.
  bool strict_flag_or(const std::string& key, bool otherwise) const;
  const JsonFields& body();

  bool has(Role role) const;
  bool may_enter(const std::string& vhost);
  // Whether the user may see the vhost's name, limits and totals.
  bool sees(const std::string& vhost) { return has(Role::kMonitoring) || may_enter(vhost); }
  // Whether the user may see the vhost's queues, exchanges, bindings and policies, as in RabbitMQ.
  bool sees_objects_in(const std::string& vhost) {
    return has(Role::kAdministrator) || may_enter(vhost);
  }
  bool sees(const ConnectionState& connection) const { return sees_clients_of(connection.user); }
  bool sees_clients_of(const std::string& name) const {
    return has(Role::kMonitoring) || name == user.name;
  }
  bool may(const std::string& vhost, config::Access access, std::string_view kind,
           std::string_view name);
  // Whether the user has the permissions that an operation needs. May ask the auth service.
  bool passes(const std::string& vhost,
              const std::function<ErrorResult(const AccessCheck&)>& check);
  // Makes the functions above read the current permissions again. Long requests call it.
  void clear_cached_rights() { rights_.clear(); }
  // Writes "may_configure", "may_write" and "may_read" for an object in the vhost of the path.
  void write_rights(JsonWriter& out, std::string_view kind, std::string_view name,
                    bool accessible = true);

  // Call it at every step of a long request. It throws 503 after the deadline, when the client has
  // disconnected, and when the broker shuts down.
  void check_time() const;

  // Returns a client that acts as this user in the vhost of the path. Throws OperationRefused.
  BlockingClient client() const;

  // Returns a 200 response with one JSON object, reduced to the requested `columns`.
  HttpResponse object(const Write& write) const;

  Management& management;
  BrokerContext& node;
  const History& history;
  const HttpRequest& request;
  const Identity user;
  const std::shared_ptr<const config::Catalog> catalog;  // as of the start of the request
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

// These two functions throw 404 if the object does not exist.
inline void require_found(bool is_there) {
  if (!is_there) throw ApiError::not_found();
}
template <typename Thing>
Thing& found(Thing* thing) {
  require_found(thing != nullptr);
  return *thing;
}

}  // namespace leveret::server
