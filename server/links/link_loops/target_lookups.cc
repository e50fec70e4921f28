#include "server/links/link_loops/target_lookups.h"

#include <arpa/inet.h>
#include <filesystem>
#include <stdexcept>
#include <system_error>

namespace leveret::server {
namespace {

// Reading a pipe or a device could block forever, and keep the broker from shutting down.
std::string tls_file_option(const Url& uri, const char* key) {
  std::string path = value_or(uri.query, key);
  std::error_code ignored;
  if (!path.empty() && !std::filesystem::is_regular_file(path, ignored))
    throw std::runtime_error(std::string(key) + " '" + path + "' is missing or not a regular file");
  return path;
}

ConnectTarget resolved_target(const Url& uri) {
  const auto option = [&uri](const char* key) { return value_or(uri.query, key); };
  std::shared_ptr<const TlsContext> tls;
  if (uri.scheme == "amqps") {
    TlsClientSettings settings;
    settings.ca_file = tls_file_option(uri, "cacertfile");
    settings.certificate.file = tls_file_option(uri, "certfile");
    settings.certificate.key_file = tls_file_option(uri, "keyfile");
    settings.certificate.key_password = option("password");
    settings.verify = option("verify") != "verify_none";
    tls = std::make_shared<TlsContext>(settings);
  }
  // RabbitMQ reserves the word "disable". It is not a host name to check the certificate against.
  const std::string name = option("server_name_indication");
  const std::uint16_t usual = tls ? 5671 : 5672;
  ConnectTarget target{uri.host, uri.port == 0 ? usual : uri.port, tls,
                       name == "disable" ? "" : name};
  target.resolve();
  return target;
}

void look_up_target(const Url& uri, TargetLookups::Result* result) {
  try {
    result->target = resolved_target(uri);
  } catch (const std::exception& error) {
    result->error = error.what();
  }
  result->done = true;
}

bool lookup_may_block(const Url& uri) {
  in6_addr address{};
  return uri.scheme == "amqps" || (::inet_pton(AF_INET, uri.host.c_str(), &address) != 1 &&
                                   ::inet_pton(AF_INET6, uri.host.c_str(), &address) != 1);
}

}  // namespace

std::shared_ptr<const TargetLookups::Result> TargetLookups::find(const Url& uri,
                                                                 const LinkWaker& waker) {
  auto result = std::make_shared<Result>();
  if (!lookup_may_block(uri)) {
    look_up_target(uri, result.get());
    return result;
  }
  const std::string key = uri.scheme + " " + uri.authority() + " " + encode_query(uri.query);
  const Lock lock(mutex_);
  Lookup& lookup = running_[key];
  lookup.waiting.push_back(waker);
  if (lookup.result) return lookup.result;
  lookup.result = result;
  workers_.post([this, uri, key, result] {
    look_up_target(uri, result.get());
    const Lock finishing(mutex_);
    for (const LinkWaker& waiting : running_.at(key).waiting) waiting.wake();
    running_.erase(key);
  });
  return result;
}

}  // namespace leveret::server
