#include "server/runtime/options/container_listeners.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "config/metadata/metadata_recovery.h"
#include "config/metadata/remembered_row.h"
#include "protocol/base/words.h"
#include "server/runtime/options/exposure.h"

namespace leveret::server {

bool opens_container_listeners(const std::string& data_dir) {
  const auto has = [&data_dir](const char* name) {
    std::error_code unreadable;
    return std::filesystem::exists(data_dir + "/" + name, unreadable);
  };
  return has(kOpenListenersMarker) || (!has("FORMAT") && !has(config::kPrimaryFile));
}

void mark_open_listeners(const std::string& data_dir) {
  const std::string path = data_dir + "/" + kOpenListenersMarker;
  if (!std::ofstream(path, std::ios::app)) throw std::runtime_error("cannot create " + path);
}

void restore_listeners_marker(const std::string& data_dir) {
  const config::CopiesCheck copies = config::check_copies(data_dir, config::known_migrations());
  const auto last = config::read_remembered_row(copies.definitions);
  if (last && last->opens_container_listeners) mark_open_listeners(data_dir);
}

void place_container_listeners(bool opens, config::Configuration* configuration) {
  config::Settings& settings = configuration->settings;
  configuration->opens_container_listeners = opens;
  const bool was_reachable = std::ranges::any_of(settings.listeners, serves_other_hosts);
  std::string ports;
  for (auto* list : {&settings.listeners, &settings.other_listeners, &settings.management.listeners,
                     &settings.metrics.listeners}) {
    for (config::Listener& listener : *list) {
      // A wildcard address cannot share its port with another listener.
      const bool shares_port =
          listener.port != 0 &&
          std::ranges::count(*list, listener.port, &config::Listener::port) > 1;
      if (!listener.address.empty() || listener.beside_amqp || shares_port) continue;
      if (opens) listener.address = "*";
      ports += (ports.empty() ? "" : ", ") + std::to_string(listener.port);
    }
  }
  if (ports.empty()) return;
  if (!opens) {
    configuration->add_finding(
        "listener_local",
        "listeners without an address cannot be reached from outside this container (port " +
            ports + "). Give each one the address \"*\", or localhost to keep it closed");
  } else if (!was_reachable && !configuration->loopback_users_configured &&
             !has_word(settings.loopback_users, "guest")) {
    settings.loopback_users.emplace_back("guest");
  }
}

}  // namespace leveret::server
