#include "server/core/control/loading/left_objects.h"

#include <map>
#include <set>

#include "server/core/control/loading/file_drift.h"
#include "server/core/control/loading/rows.h"

namespace leveret::server {
namespace {

bool was_declared_by_file(const std::string& name, const ExchangeRecord& record) {
  return record.origin == config::Origin::kConfiguration && !name.starts_with("amq.");
}

bool was_declared_by_file(const std::string& name, const QueueRecord& record) {
  return record.origin == config::Origin::kConfiguration && is_routable(name, record);
}

void add_left(const Control& control, std::string_view kind, const auto& declared, auto records,
              std::vector<LeftObject>* found) {
  std::set<std::pair<std::string_view, std::string_view>> named;
  for (const auto& it : declared) named.emplace(it.vhost, it.name);
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (const auto& [name, record] : (*vhost).*records) {
      if (was_declared_by_file(name, record) && !named.contains({vhost_name, name}))
        found->push_back({kind, vhost_name, name, describe_definition(kind, vhost_name, name)});
    }
  }
}

void add_left_bindings(const Control& control, const config::Definitions& file,
                       std::vector<LeftObject>* found) {
  std::map<std::string, std::set<std::int64_t>> shared;
  for (const auto& [name, vhost] : control.vhosts.all()) {
    auto ordinals = control.origins.marks.ordinals_with(name, BindingMark::kShared);
    if (!ordinals.empty()) shared[name] = std::move(ordinals);
  }
  for (const config::BindingDefinition& it : file.bindings) {
    if (!shared.contains(it.vhost)) continue;
    if (const auto bound = control.vhosts.find(it.vhost)->routes.find(to_binding(it)))
      shared[it.vhost].erase(bound->ordinal);
  }
  for (const auto& [name, ordinals] : shared) {
    if (ordinals.empty()) continue;
    const Vhost& vhost = *control.vhosts.find(name);
    for (const auto& [source, record] : vhost.exchanges) {
      for (const exchange::Binding& it : vhost.routes.bindings_from(source)) {
        if (ordinals.contains(it.ordinal))
          found->push_back({"exchange", name, source, describe_definition(name, it), it});
      }
    }
  }
}

}  // namespace

std::vector<LeftObject> find_left_objects(const Control& control, const config::Definitions& file) {
  std::vector<LeftObject> found;
  std::set<std::string_view> vhosts;
  for (const config::VhostDefinition& it : file.vhosts) vhosts.insert(it.name);
  for (const auto& [name, vhost] : control.vhosts.all()) {
    if (vhost->origin == config::Origin::kConfiguration && !vhosts.contains(name))
      found.push_back({"vhost", name, name, describe_definition("vhost", "", name)});
  }
  add_left(control, "exchange", file.exchanges, &Vhost::exchanges, &found);
  add_left(control, "queue", file.queues, &Vhost::queues, &found);
  add_left_bindings(control, file, &found);
  return found;
}

bool still_exists(const Control& control, const LeftObject& left) {
  Vhost* vhost = control.vhosts.find(left.vhost);
  if (vhost == nullptr) return false;
  if (left.kind == "vhost") return vhost->origin == config::Origin::kConfiguration;
  if (left.binding) {
    const auto bound = vhost->routes.find(*left.binding);
    return bound && control.origins.marks.of(left.vhost, bound->ordinal) == BindingMark::kShared;
  }
  const auto exists = [&left](const auto* record) {
    return record != nullptr && was_declared_by_file(left.name, *record);
  };
  return left.kind == "queue" ? exists(vhost->find_queue(left.name))
                              : exists(vhost->find_exchange(left.name));
}

}  // namespace leveret::server
