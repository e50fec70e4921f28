#include "server/vhosts/registry.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "server/loop/call.h"
#include "server/vhosts/apply.h"
#include "server/vhosts/file_origins.h"
#include "server/vhosts/vhosts.h"

namespace leveret::server {

Registry::Registry(Control& control, const config::StoredDefinitions& stored, std::string file,
                   OnChange on_change)
    : control_(control), file_(std::move(file)), on_change_(std::move(on_change)) {
  made_.set(config::made_at_run_time(stored));
}

void Registry::follow(const config::Configuration& configuration) {
  configuration_ = configuration;
  declared_.set(config::catalog_of(configuration.definitions));
  const config::Catalog all = config::merged(*declared(), *made_.get());
  config::Definitions merged = config::definitions_of(all);
  config::Configuration applied = configuration;
  applied.definitions.policies = std::move(merged.policies);
  applied.definitions.operator_policies = std::move(merged.operator_policies);
  std::erase_if(applied.definitions.vhosts, [&all](const config::VhostDefinition& vhost) {
    const config::VhostDefinition* winner = all.vhosts.get({vhost.name});
    return winner == nullptr || *winner != vhost;
  });
  put_made_vhosts();
  if (!file_.empty()) follow_file(control_, configuration.definitions);
  apply_configuration(control_, applied);
  publish();
}

void Registry::put_made_vhosts() {
  const Turn::Recording stored_already(control_.turn, false);
  const auto made = made_.get();
  const auto file = declared();
  for (const auto& [key, vhost] : made->vhosts) {
    if (!file->vhosts.declares(key)) put_vhost(control_, vhost, config::Origin::kClient);
  }
}

void Registry::publish() {
  config::Catalog all = config::merged(*declared(), *made_.get());
  // A vhost stays when it leaves the file, so the control loop knows best.
  all.vhosts.clear();
  for (const auto& [name, vhost] : control_.vhosts.all()) all.vhosts.put(vhost->definition);
  all.drop_orphans();
  config::Configuration now;
  now.settings = configuration_.settings;
  now.definitions = config::definitions_of(all);
  const config::Definitions& definitions = now.definitions;
  if (definitions.policies != control_.policies.list() ||
      definitions.operator_policies != control_.policies.operator_list()) {
    control_.policies = Policies(now);
    apply_policies(control_);
  }
  control_.connections.set_limits(now.settings.limits.connection_max, definitions.users);
  in_force_.set(std::move(all));
  on_change_(definitions);
}

void Registry::refuse(const std::string& what) const {
  throw std::invalid_argument(what + " is declared in " + file_ + "; change it there");
}

void Registry::keep_declared_objects(const std::string& vhost) {
  bool holds_some = false;
  call_on(control_.loop, [&](Loop&) {
    const auto any_in = [&](const auto& list) {
      return std::any_of(list.begin(), list.end(),
                         [&](const auto& it) { return it.vhost == vhost; });
    };
    const config::Definitions& file = configuration_.definitions;
    holds_some = any_in(file.queues) || any_in(file.exchanges) || any_in(file.bindings);
  });
  if (holds_some) refuse("some of what vhost '" + vhost + "' holds");
}

void Registry::change(const Edit& edit) {
  const Lock lock(changing_);
  const auto now = in_force();
  config::Catalog wanted = *now;
  edit(wanted);
  wanted.drop_orphans();
  config::Catalog made = *made_.get();
  if (const auto what = config::adopt_changes(*declared(), *now, wanted, &made)) refuse(*what);
  std::vector<std::string> gone;
  for (const auto& [key, vhost] : now->vhosts) {
    if (wanted.vhosts.contains(key)) continue;
    keep_declared_objects(vhost.name);
    gone.push_back(vhost.name);
  }
  commit(std::move(made), gone);
}

void Registry::reset() {
  const Lock lock(changing_);
  const auto now = in_force();
  std::vector<std::string> all;
  for (const auto& [key, vhost] : now->vhosts) all.push_back(vhost.name);
  commit({}, all);
  take_turn([this] { follow(configuration_); });
}

void Registry::take_turn(const std::function<void()>& work) {
  const auto error =
      await_reply<ErrorResult>(control_.loop, [&](Loop&, const Reply<ErrorResult>& reply) {
        const std::size_t before = control_.turn.change_count();
        work();
        control_.turn.wait(before, reply, [this, reply] { reply(control_.loop, std::nullopt); });
      });
  if (error) throw std::runtime_error(error->text);
}

void Registry::commit(config::Catalog made, const std::vector<std::string>& vhosts_gone) {
  const std::vector<config::Change> rows = config::rows_between(*made_.get(), made);
  if (rows.empty() && vhosts_gone.empty()) return;
  take_turn([&] {
    for (const config::Change& row : rows) {
      control_.origins.names.note(row);
      control_.turn.record(row);
    }
  });
  made_.set(std::move(made));
  // A vhost goes after its permissions, or a crash would leave them to the next one of its name.
  ErrorResult error;
  for (const std::string& name : vhosts_gone) {
    if (error) break;
    error = await_reply<ErrorResult>(control_.loop, [this, name](Loop&, const auto& reply) {
      remove_vhost(control_, name, reply);
    });
  }
  take_turn([this] {
    put_made_vhosts();
    publish();
  });
  if (error) throw std::runtime_error(error->text);
}

}  // namespace leveret::server
