#include "server/runtime/options/exposure.h"

#include <algorithm>
#include <string>

#include "protocol/base/words.h"

namespace leveret::server {

bool serves_other_hosts(const config::Listener& listener) {
  const std::string& address = listener.address;
  return !address.empty() && address != "localhost" && address != "::1" &&
         !address.starts_with("127.");
}

void warn_about_exposure(const Options& options, config::Configuration* configuration) {
  const config::Settings& settings = configuration->settings;
  // A container's ports are published one by one, and a rabbitmq.conf expects RabbitMQ's open port.
  if (!options.container && !configuration->from_rabbitmq_conf && settings.metrics.enabled &&
      settings.metrics.listeners.empty() &&
      std::ranges::any_of(settings.listeners, serves_other_hosts)) {
    configuration->notices.emplace_back(
        "other hosts can read the metrics without a login, because that port opens on the "
        "addresses of the AMQP listeners; choose its address with metrics.listeners, or set "
        "`metrics: off`");
  }
  // A check leaves this out, because such a listener is right for a proxy in the same pod.
  if (options.container && options.action == Options::Action::kServe) {
    for (const auto* listeners : {&settings.listeners, &settings.other_listeners}) {
      for (const config::Listener& listener : *listeners) {
        if (listener.address.empty() || serves_other_hosts(listener)) continue;
        configuration->notices.push_back(
            "port " + std::to_string(listener.port) + " listens on " + listener.address +
            ", so it can be reached only from inside the container; the address '*' changes that");
      }
    }
  }
  // The loader has the same warning for the list in the file.
  const auto is_guest = [](const config::UserDefinition& user) { return user.name == "guest"; };
  if (options.loopback_users && !settings.loopback_users.empty() &&
      !has_word(settings.loopback_users, "guest") &&
      std::ranges::any_of(configuration->definitions.users, is_guest)) {
    configuration->notices.emplace_back(
        "guest can log in from other hosts, because --loopback-users does not have it; add it");
  }
}

}  // namespace leveret::server
