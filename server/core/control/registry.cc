#include "server/core/control/registry.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "server/core/control/definition_events.h"
#include "server/core/control/loading/apply.h"
#include "server/core/control/loading/cluster_id.h"
#include "server/core/control/loading/file_arguments.h"
#include "server/core/control/loading/file_origins.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/vhosts.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

Registry::Registry(Control& control, const config::StoredDefinitions& stored, std::string file,
                   OnChange on_change)
    : control_(control), file_(std::move(file)), on_change_(std::move(on_change)) {
  config::Catalog made = config::made_at_run_time(stored);
  // The data of an older release keeps the node name as its cluster name, which dashboards know.
  const auto id = new_cluster_id(/*with_name=*/stored.vhosts.empty());
  if (!made.parameters.contains(config::catalog_key(id))) {
    made.parameters.put(id);
    control_.turn.record(config::put_parameter(id, config::Origin::kClient));
  }
  made_.set(std::move(made));
}

void Registry::seed(const config::Configuration& configuration,
                    const config::StoredDefinitions& stored, const std::string& node_name) {
  const config::Catalog file = config::catalog_of(configuration.definitions);
  config::CatalogState state{config::merged(file, *made_.get()), *made_.get(), {}};
  config::Catalog known;
  for (const auto& vhost : stored.vhosts) known.vhosts.put(vhost.definition);
  config::Catalog wanted = state.in_force;
  configuration.vhost_defaults.add_to_new_vhosts(known, &wanted);
  // A link's upstream queue is named after this broker, so a new name would strand its backlog.
  const bool may_have_links =
      !stored.vhosts.empty() &&
      std::any_of(wanted.parameters.begin(), wanted.parameters.end(), [](const auto& it) {
        return it.second.component == config::ParameterDefinition::kUpstream;
      });
  if (!may_have_links) replace_generated_name(configuration.settings.cluster_name, &wanted);
  if (stored_federation_name(wanted).empty() &&
      (stored.vhosts.empty() || !is_data_disk_full(configuration.settings))) {
    const auto& cluster = configuration.settings.cluster;
    std::string name = generated_cluster_name(wanted);
    // The links of earlier releases have used these two names, which need not be unique.
    if (cluster && may_have_links) name = cluster->name;
    if (!cluster && name.empty()) name = node_name;
    store_federation_name(name, &wanted);
  }
  if (const auto& cluster = configuration.settings.cluster;
      cluster && configuration.settings.cluster_name.empty() &&
      stored_name_of_cluster(wanted) != cluster->name && !is_data_disk_full(configuration.settings))
    store_name_of_cluster(cluster->name, &wanted);
  if (config::adopt_changes(file, wanted, &state)) return;
  replace_made(state.made);
}

void Registry::preset_queue_types(const config::Configuration& configuration) {
  const config::Catalog all =
      config::merged(config::catalog_of(configuration.definitions), *made());
  for (const auto& [name, vhost] : control_.vhosts.all()) {
    const config::VhostDefinition* own = all.vhosts.get({name});
    vhost->broker_queue_type = own != nullptr && !own->default_queue_type.empty()
                                   ? own->default_queue_type
                                   : configuration.settings.default_queue_type;
  }
}

void Registry::replace_made(const config::Catalog& made) {
  const std::vector<config::Change> rows = config::rows_between(*made_.get(), made);
  if (rows.empty()) return;
  control_.turn.record_undo([this, before = *made_.get(), names = control_.origins.names] {
    made_.set(before);
    control_.origins.names = names;
  });
  for (const config::Change& row : rows) {
    control_.origins.names.note(row);
    control_.turn.record(row);
  }
  made_.set(made);
}

void Registry::without_changes(const std::function<void()>& work) {
  const Lock lock(changing_);
  work();
}

void Registry::follow(const config::Configuration& configuration,
                      const config::Definitions& objects, const config::Catalog& made) {
  replace_made(made);
  change_queue_arguments(control_, objects);
  configuration_ = configuration;
  vhost_defaults_.set(configuration.vhost_defaults);
  declared_.set(config::catalog_of(configuration.definitions));
  const config::Catalog all = config::merged(*declared(), *made_.get());
  config::Configuration applied = configuration;
  applied.definitions = objects;
  // The next leader needs what is still to be applied. A single broker has its file for that, but
  // needs the held bindings of queues that are not durable.
  remember_configuration(control_, configuration.settings.cluster ? configuration : applied);
  std::erase_if(applied.definitions.vhosts, [&all](const config::VhostDefinition& vhost) {
    const config::VhostDefinition* winner = all.vhosts.get({vhost.name});
    return winner == nullptr || *winner != vhost;
  });
  put_made_vhosts();
  follow_file(control_, applied);
  follow_policies(all);
  control_.origins.may_take_over =
      control_.turn.started() || !is_data_disk_full(configuration.settings);
  apply_configuration(control_, applied);
  note_file_declarations(control_, configuration);
  for (const auto& [name, vhost] : control_.vhosts.all()) review_discarded_queue(control_, *vhost);
  publish_all();
  control_.turn.started() ? control_.sweep.step() : control_.sweep.finish();
}

void Registry::put_made_vhosts() {
  const Turn::Recording stored_already(control_.turn, false);
  const auto made = made_.get();
  const auto file = declared();
  for (const auto& [key, vhost] : made->vhosts) {
    if (!file->vhosts.declares(key)) put_vhost(control_, vhost, config::Origin::kClient);
  }
}

void Registry::publish_all() {
  const config::Catalog all = config::merged(*declared(), *made_.get());
  config::Catalog catalog = all;
  // A vhost stays when it leaves the file, so the control loop knows best.
  catalog.vhosts = {};
  for (const auto& [name, vhost] : control_.vhosts.all()) catalog.vhosts.put(vhost->definition);
  catalog.drop_orphans();
  follow_policies(catalog);
  publish(catalog, config::orphans_of(all, catalog));
}

void Registry::publish(const config::Catalog& catalog, const config::Catalog& orphans) {
  const auto before = in_force();
  control_.connection_limits.set(configuration_.settings.limits.connection_max, catalog);
  orphans_.set(orphans);
  in_force_.set(catalog);
  emit_catalog_events(control_.turn, *before, catalog);
  each_difference(before->vhosts, catalog.vhosts,
                  [this](const auto& key, const auto* old, const auto*) {
                    Vhost* added = old == nullptr ? control_.vhosts.find(key[0]) : nullptr;
                    if (added != nullptr && added->queues.empty())
                      review_discarded_queue(control_, *added);
                  });
  on_change_(*before, catalog);
}

void Registry::follow_policies(const config::Catalog& catalog) {
  for (const auto kind : {&config::Catalog::policies, &config::Catalog::operator_policies}) {
    const bool of_operator = kind == &config::Catalog::operator_policies;
    each_difference(followed_.*kind, catalog.*kind,
                    [&](const auto&, const auto* old, const auto* fresh) {
                      for (const auto& scope : control_.policies.replace(old, fresh, of_operator))
                        control_.sweep.add(scope);
                    });
  }
  followed_ = catalog;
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

void Registry::change(const Edit& edit, const std::string& user) {
  const Lock lock(changing_);
  const auto now = in_force();
  config::Catalog wanted = *now;
  edit(wanted);
  vhost_defaults_.get()->add_to_new_vhosts(*now, &wanted);
  config::CatalogState state{*now, *made_.get(), *orphans_.get()};
  if (const auto what = config::adopt_changes(*declared(), wanted, &state)) refuse(*what);
  std::vector<std::string> gone;
  each_difference(now->vhosts, wanted.vhosts, [&](const auto& key, const auto*, const auto* fresh) {
    if (fresh == nullptr) gone.push_back(key[0]);
  });
  for (const std::string& vhost : gone) keep_declared_objects(vhost);
  commit(now, state, gone, user);
}

void Registry::reset() {
  const Lock lock(changing_);
  const auto now = in_force();
  std::vector<std::string> all;
  all.reserve(now->vhosts.size());
  for (const auto& [key, vhost] : now->vhosts) all.push_back(vhost.name);
  config::CatalogState empty;
  empty.made.parameters.put(new_cluster_id(/*with_name=*/true));
  commit(nullptr, empty, all, "");
  run_and_sweep("", [this] {
    seed(configuration_, {});
    configuration_.applied.holds.clear();
    configuration_.applied.alternates.clear();
    configuration_.applied.other_exchange_arguments.clear();
    configuration_.applied.queue_arguments.clear();
    follow(configuration_, configuration_.definitions, *made());
  });
}

ErrorResult Registry::take_turn(const std::function<void()>& work) {
  return await_reply<ErrorResult>(control_.loop, [&](Loop&, const Reply<ErrorResult>& reply) {
    const std::size_t before = control_.turn.change_count();
    work();
    control_.turn.wait(before, reply, [this, reply] { reply(control_.loop, std::nullopt); });
  });
}

void Registry::run_and_sweep(const std::string& user, std::function<void()> work) {
  ErrorResult first_error;
  // Policies stay in force after an error, so the remaining objects must get them, too.
  for (bool is_done = false; !is_done; work = nullptr) {
    const ErrorResult error = take_turn([&] {
      const Turn::Acting acting(control_.turn, user);
      if (work) work();
      control_.sweep.step();
      is_done = control_.sweep.is_done();
    });
    if (!first_error) first_error = error;
  }
  if (first_error) throw std::runtime_error(first_error->text);
}

void Registry::commit(const std::shared_ptr<const config::Catalog>& before,
                      const config::CatalogState& after,
                      const std::vector<std::string>& vhosts_gone, const std::string& user) {
  const std::vector<config::Change> rows = config::rows_between(*made_.get(), after.made);
  // Tracing in a vhost of the file changes no row.
  bool vhost_changes = !vhosts_gone.empty();
  if (before)
    each_difference(before->vhosts, after.in_force.vhosts,
                    [&](const auto&, const auto*, const auto*) { vhost_changes = true; });
  if (rows.empty() && !vhost_changes) return;
  ErrorResult error = take_turn([&] {
    for (const config::Change& row : rows) {
      control_.origins.names.note(row);
      control_.turn.record(row);
    }
  });
  if (error) throw std::runtime_error(error->text);
  made_.set(after.made);
  // A vhost goes after its permissions, or a crash would leave them to the next one of its name.
  for (const std::string& name : vhosts_gone) {
    if (error) break;
    error = await_reply<ErrorResult>(control_.loop, [this, name, user](Loop&, const auto& reply) {
      const Turn::Acting acting(control_.turn, user);
      remove_vhost(control_, name, reply);
    });
  }
  run_and_sweep(user, [&] {
    // After a reload in the meantime, or a deletion that failed, `after` is not what there is.
    if (error || in_force() != before) {
      put_made_vhosts();
      return publish_all();
    }
    each_difference(before->vhosts, after.in_force.vhosts,
                    [this](const auto& key, const auto*, const config::VhostDefinition* fresh) {
                      const Turn::Recording stored_already(control_.turn, false);
                      const auto origin = declared()->vhosts.declares(key)
                                              ? config::Origin::kConfiguration
                                              : config::Origin::kClient;
                      if (fresh != nullptr) put_vhost(control_, *fresh, origin);
                    });
    follow_policies(after.in_force);
    publish(after.in_force, after.orphans);
  });
  if (error) throw std::runtime_error(error->text);
}

}  // namespace leveret::server
