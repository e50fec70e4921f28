#include <map>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/vhosts/control.h"

// What has gone from the configuration file goes from the broker.
namespace leveret::server {

using exchange::Binding;

namespace {

// Stored once bindings say who made them: the file alone, or a client, too. A release before noted
// the first of them only.
config::Change origins_noted() {
  config::ParameterDefinition parameter;
  parameter.component = "configuration";
  parameter.name = "binding-origins";
  return config::put_parameter(parameter, config::Origin::kConfiguration);
}

std::string to_text(const std::string& vhost, const Binding& binding) {
  return "the binding from exchange '" + binding.source + "' to " +
         (binding.to_exchange ? "exchange '" : "queue '") + binding.destination + "' with key '" +
         binding.routing_key + "' in vhost '" + vhost + "'";
}

}  // namespace

void Control::load_origins(const config::StoredDefinitions& stored) {
  configured_names_ = config::ConfiguredNames(stored);
  origins_noted_ = false;
  for (const auto& [parameter, origin] : stored.parameters) {
    const config::Change row = config::put_parameter(parameter, origin);
    if (row.row == origins_noted().row) origins_noted_ = true;
  }
}

void Control::follow_file(const config::Definitions& file) {
  config::ConfiguredNames before = configured_names_;
  config::ConfiguredNames::Difference names = configured_names_.follow(file);
  for (const std::string& name : names.gone) {
    spdlog::warn("{} is no longer in the configuration and has been removed", name);
  }
  if (!names.changes.empty()) {
    for (config::Change& change : names.changes) record(std::move(change));
    record_undo([this, before = std::move(before)] { configured_names_ = before; });
  }
  std::map<std::string_view, BindingSet> named;
  for (const config::BindingDefinition& binding : file.bindings) {
    named[binding.vhost].insert(to_binding(binding));
  }
  for (auto& [name, vhost] : vhosts_) {
    const BindingSet& kept = named[name];
    std::vector<Binding> gone;
    for (const Binding& binding : vhost->file_bindings) {
      if (!kept.contains(binding)) gone.push_back(binding);
    }
    for (const Binding& binding : gone) drop_file_binding(*vhost, binding);
  }
  if (std::exchange(origins_noted_, true)) return;
  record(origins_noted());
  record_undo([this] { origins_noted_ = false; });
}

void Control::drop_file_binding(Vhost& vhost, const Binding& binding) {
  vhost.file_bindings.erase(binding);
  // A client, or the deletion of its queue, has taken it away before.
  const std::optional<Binding> bound = vhost.routes.find(binding);
  if (!bound) return;
  const std::string text = to_text(vhost.name, binding);
  if (!origins_noted_) {
    spdlog::warn(
        "{} was once made from the configuration, which does not have it now; it stays, because a "
        "client may have made it, too",
        text);
    if (is_stored(vhost, binding)) record(put_change(vhost, binding));
    return;
  }
  if (is_stored(vhost, binding)) record(config::removal(put_change(vhost, binding)));
  // An exchange that is to go with its last binding stays: this was no client's doing.
  vhost.routes.unbind(binding);
  changed(vhost);
  record_undo([this, &vhost, binding = *bound] {
    vhost.file_bindings.insert(binding);
    restore(vhost, {{}, {binding}});
  });
  const auto done = [text](Loop&) {
    spdlog::warn("{} is no longer in the configuration and has been removed", text);
  };
  if (!started_) return done(loop_);
  wait(done, [text](const protocol::AmqpError&) {
    spdlog::error(
        "{} is no longer in the configuration, but stays until the next reload: its removal could "
        "not be stored",
        text);
  });
}

}  // namespace leveret::server
