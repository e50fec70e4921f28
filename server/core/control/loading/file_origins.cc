#include "server/core/control/loading/file_origins.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/metadata/remembered_row.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Stored once bindings say who made them: the file alone, or a client, too. A release before noted
// the first of them only.
config::Change origins_noted() {
  config::ParameterDefinition parameter;
  parameter.component = "configuration";
  parameter.name = "binding-origins";
  return config::put_parameter(parameter, config::Origin::kConfiguration);
}

// This has a row of its own, because an earlier release rewrites the remembered configuration.
constexpr const char* kFirstGivingWayName = "first-queue-giving-way";

std::string to_text(const std::string& vhost, const exchange::Binding& binding) {
  return "the binding from exchange '" + binding.source + "' to " +
         (binding.to_exchange ? "exchange '" : "queue '") + binding.destination + "' with key '" +
         binding.routing_key + "' in vhost '" + vhost + "'";
}

void drop_file_binding(Control& control, Vhost& vhost, const exchange::Binding& binding) {
  vhost.file_bindings.erase(binding);
  // A client, or the deletion of its queue, has taken it away before.
  const std::optional<exchange::Binding> bound = vhost.routes.find(binding);
  if (!bound) return;
  const std::string text = to_text(vhost.name, binding);
  if (!control.origins.noted) {
    log_of(LogArea::kDefinitions)
        .warn(
            "{} was created from an earlier configuration; it stays, because a client may also "
            "have declared it",
            text);
    if (is_stored(vhost, binding)) control.turn.record(put_change(vhost, binding));
    return;
  }
  if (is_stored(vhost, binding)) control.turn.record(config::removal(put_change(vhost, binding)));
  // An exchange that is to go with its last binding stays: this was no client's doing.
  vhost.routes.unbind(binding);
  control.turn.changed(vhost);
  control.turn.record_undo(vhost, [&control, binding = *bound](Vhost& same) {
    same.file_bindings.insert(binding);
    restore(control, same, {{}, {binding}});
  });
  const auto done = [text](Loop&) {
    log_of(LogArea::kDefinitions)
        .warn("{} is no longer in the configuration and has been removed", text);
  };
  if (!control.turn.started()) return done(control.loop);
  control.turn.wait(done, [text](const protocol::AmqpError&) {
    log_of(LogArea::kDefinitions)
        .error(
            "{} is no longer in the configuration, but stays until the next reload: its removal "
            "could "
            "not be stored",
            text);
  });
}

}  // namespace

config::Change switch_noted(const char* name, bool value) {
  return config::put_parameter(
      {"", "configuration", name, protocol::FieldTableBuilder().boolean("value", value).take()},
      config::Origin::kConfiguration);
}

std::optional<bool> stored_switch(const config::StoredDefinitions& stored, const char* name) {
  for (const auto& [parameter, origin] : stored.parameters) {
    if (origin != config::Origin::kConfiguration) continue;
    const config::Change row = config::put_parameter(parameter, origin);
    for (const bool value : {false, true}) {
      if (row.row == switch_noted(name, value).row) return value;
    }
  }
  return std::nullopt;
}

void remember_configuration(Control& control, const config::Configuration& configuration) {
  config::Change change = config::remembered_row(configuration);
  if (change.row == control.origins.remembered) return;
  // A start can borrow only a little space. Without the new row, the next start plans again.
  constexpr std::size_t kBorrowedBytesMax = std::size_t{32} * 1024;
  const auto is_large = [](const auto& column) {
    const auto* text = std::get_if<std::string>(&column);
    return text != nullptr && text->size() > kBorrowedBytesMax;
  };
  if (!control.turn.started() && is_data_disk_full(configuration.settings) &&
      std::ranges::any_of(change.row, is_large)) {
    return log_of(LogArea::kDefinitions)
        .warn("the disk is full, so the stored copy of the users and policies is not updated");
  }
  control.origins.remembered = change.row;
  control.turn.record(std::move(change));
  control.turn.record_undo([&control] { control.origins.remembered.clear(); });
}

bool is_data_disk_full(const config::Settings& settings) {
  constexpr std::uintmax_t kFreeBytesMin = 1U << 20;
  std::error_code unknown;
  return std::filesystem::space(settings.data_dir, unknown).available < kFreeBytesMin;
}

void load_origins(Control& control, const config::StoredDefinitions& stored) {
  control.origins.names = config::ConfiguredNames(stored);
  control.origins.marks.load(stored);
  control.origins.noted = false;
  for (const auto& [parameter, origin] : stored.parameters) {
    const config::Change row = config::put_parameter(parameter, origin);
    if (row.row == origins_noted().row) control.origins.noted = true;
    if (config::is_remembered_row(parameter, origin)) control.origins.remembered = row.row;
  }
}

std::optional<std::uint64_t> first_queue_giving_way(const config::StoredDefinitions& stored) {
  for (const auto& [parameter, origin] : stored.parameters) {
    if (origin == config::Origin::kConfiguration && parameter.component == "configuration" &&
        parameter.name == kFirstGivingWayName)
      return protocol::FieldTable(parameter.value).integer_or("value", 0);
  }
  return std::nullopt;
}

void note_first_queue_giving_way(Control& control, const config::StoredDefinitions& stored,
                                 const config::Settings& settings, std::uint64_t next_store_id) {
  if (first_queue_giving_way(stored) || (!stored.vhosts.empty() && is_data_disk_full(settings)))
    return;
  protocol::FieldTableBuilder value;
  value.int64("value", static_cast<std::int64_t>(next_store_id));
  control.turn.record(config::put_parameter(
      {"", "configuration", kFirstGivingWayName, value.take()}, config::Origin::kConfiguration));
}

void follow_file(Control& control, const config::Configuration& configuration) {
  const config::Definitions& file = configuration.definitions;
  config::ConfiguredNames before = control.origins.names;
  config::ConfiguredNames::Difference names = control.origins.names.follow(file);
  for (const std::string& name : names.gone) {
    log_of(LogArea::kDefinitions)
        .warn("{} is no longer in the configuration and has been removed", name);
  }
  if (!names.changes.empty()) {
    for (config::Change& change : names.changes) control.turn.record(std::move(change));
    control.turn.record_undo(
        [&control, before = std::move(before)] { control.origins.names = before; });
  }
  if (configuration.is_empty && !configuration.forgets_last) return;
  std::map<std::string_view, BindingSet> named;
  for (const config::BindingDefinition& binding : file.bindings) {
    named[binding.vhost].insert(to_binding(binding));
  }
  for (const auto& [name, vhost] : control.vhosts.all()) {
    const BindingSet& kept = named[name];
    std::vector<exchange::Binding> gone;
    for (const exchange::Binding& binding : vhost->file_bindings) {
      if (!kept.contains(binding)) gone.push_back(binding);
    }
    for (const exchange::Binding& binding : gone) drop_file_binding(control, *vhost, binding);
  }
  if (std::exchange(control.origins.noted, true)) return;
  control.turn.record(origins_noted());
  control.turn.record_undo([&control] { control.origins.noted = false; });
}

}  // namespace leveret::server
