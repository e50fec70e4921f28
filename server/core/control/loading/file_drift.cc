#include "server/core/control/loading/file_drift.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "config/model/exchange_types.h"
#include "config/model/setting_table.h"
#include "exchange/content/subscription.h"
#include "exchange/types/delayed.h"
#include "protocol/base/words.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queues.h"

namespace leveret::server {
namespace {

// The results point into the two field tables.
std::set<std::string_view> changed_table_keys(const std::string& before, const std::string& after) {
  std::set<std::string_view> keys;
  if (before == after) return keys;
  const auto add = [&keys](protocol::FieldTable one, protocol::FieldTable other) {
    for (const auto& [key, value] : one) {
      const auto same = other.find(key);
      const bool is_default = key == config::kQueueType && value.string() == "classic";
      if (same ? !protocol::equivalent(value, *same) : !is_default) keys.insert(key);
    }
  };
  add(protocol::FieldTable(before), protocol::FieldTable(after));
  add(protocol::FieldTable(after), protocol::FieldTable(before));
  return keys;
}

std::string describe_key_change(std::string_view key, const std::string& before,
                                const std::string& after) {
  const auto text = [key](const std::string& table) -> std::string {
    const auto value = protocol::FieldTable(table).find(key);
    return value ? config::describe_setting_value(key, *value) : "none";
  };
  return fmt::format("{} {} -> {}", key, text(before), text(after));
}

std::string describe_flag_change(std::string_view key, bool wanted) {
  return fmt::format("{} {} -> {}", key, !wanted, wanted);
}

// A running queue can follow whatever a policy can set. Unknown arguments have no effect.
bool can_change_argument(const QueueRecord& record, std::string_view key) {
  const config::Setting* rule = config::find_queue_argument(key);
  if (rule == nullptr) return key != config::kQueueType;
  const config::QueueType type = record.from_arguments->type;
  if (!rule->is_known_to(type) || (record.is_legacy && rule->was_refused_by(type))) return false;
  return rule->is_policy_key();
}

// An exchange can follow whatever a policy can set. Unknown arguments have no effect.
bool can_change_exchange_argument(std::string_view key) {
  constexpr auto kFixed = std::to_array<std::string_view>(
      {"x-delayed-type", "hash-header", "hash-property", "x-recent-history-length", "x-cache-size",
       "x-cache-ttl", "x-max-hops", "x-downstream-name", "x-downstream-vhost"});
  return !has_word(kFixed, key);
}

// Returns the first difference that needs another exchange. Empty: there is none.
std::string exchange_conflict(const ExchangeRecord& record,
                              const config::ExchangeDefinition& wanted) {
  const std::string_view type = exchange::exchange_type_name(record.spec.type);
  if (type != wanted.type) return fmt::format("type {} -> {}", type, wanted.type);
  for (const std::string_view key : changed_table_keys(record.spec.arguments, wanted.arguments)) {
    if (!can_change_exchange_argument(key))
      return describe_key_change(key, record.spec.arguments, wanted.arguments);
  }
  if (record.durable != wanted.durable) return describe_flag_change("durable", wanted.durable);
  if (record.auto_delete != wanted.auto_delete)
    return describe_flag_change("auto_delete", wanted.auto_delete);
  if (record.spec.internal != wanted.internal)
    return describe_flag_change("internal", wanted.internal);
  return "";
}

// `definitions` are the file's objects of that kind, and exists(vhost, definition) finds one.
template <typename Definitions, typename Exists>
void predict_limit(const Control& control, const config::Definitions& file, Held kind,
                   const Definitions& definitions, Exists exists,
                   std::vector<PredictedRefusal>* refusals) {
  std::map<std::string, std::size_t> added;
  for (const auto& definition : definitions) {
    const Vhost* vhost = control.vhosts.find(definition.vhost);
    if (vhost == nullptr || !exists(*vhost, definition)) ++added[definition.vhost];
  }
  for (const config::VhostDefinition& wanted : file.vhosts) {
    if (!added.contains(wanted.name)) continue;
    const Vhost* vhost = control.vhosts.find(wanted.name);
    const std::int64_t limit =
        (wanted.built_in && vhost != nullptr ? vhost->definition : wanted).limits.*
        kHeldKinds.at(static_cast<std::size_t>(kind)).limit;
    const std::size_t count = added[wanted.name] + (vhost == nullptr ? 0 : vhost->count_of(kind));
    if (limit >= 0 && std::cmp_greater(count, limit))
      refusals->push_back({wanted.name, "",
                           fmt::format("vhost '{}' would have {}, but its limit is {}", wanted.name,
                                       count_text(kind, count), limit)});
  }
}

void predict_limits(const Control& control, const config::Definitions& file,
                    std::vector<PredictedRefusal>* refusals) {
  predict_limit(
      control, file, Held::kQueues, file.queues,
      [](const Vhost& vhost, const auto& it) { return vhost.queues.contains(it.name); }, refusals);
  predict_limit(
      control, file, Held::kExchanges, file.exchanges,
      [](const Vhost& vhost, const auto& it) { return vhost.exchanges.contains(it.name); },
      refusals);
  predict_limit(
      control, file, Held::kBindings, file.bindings,
      [](const Vhost& vhost, const auto& it) { return vhost.routes.contains(to_binding(it)); },
      refusals);
}

// The loader lets an invalid x-match pass, so that such a file still starts.
void predict_invalid_bindings(const Control& control, const config::Definitions& file,
                              std::vector<PredictedRefusal>* refusals) {
  for (const config::BindingDefinition& wanted : file.bindings) {
    Vhost* vhost = wanted.arguments.empty() ? nullptr : control.vhosts.find(wanted.vhost);
    const ExchangeRecord* source = vhost == nullptr ? nullptr : vhost->find_exchange(wanted.source);
    if (source == nullptr || routing_type(source->spec) != exchange::ExchangeType::kHeaders)
      continue;
    const exchange::Binding binding = to_binding(wanted);
    if (const auto error = exchange::RouteBuilder::validate(routing_type(source->spec), binding))
      refusals->push_back({wanted.vhost, wanted.source,
                           describe_definition(wanted.vhost, binding) + ": " +
                               (error->plain.empty() ? error->text : error->plain)});
  }
}

// The file's own rules are replayed on empty routes, because the reload may remove the present
// ones.
void predict_rule_conflicts(const Vhost& vhost, const config::Definitions& file,
                            const exchange::ExchangeSpec& router,
                            std::vector<PredictedRefusal>* refusals) {
  exchange::RouteBuilder routes;
  routes.put_exchange(router);
  const auto bind = [&routes](exchange::Binding binding) {
    binding.to_exchange = false;
    routes.put_queue(binding.destination, {});
    routes.bind(binding);
  };
  for (const exchange::Binding& binding : vhost.routes.bindings_from(router.name)) {
    if (!vhost.file_bindings.contains(binding)) bind(binding);
  }
  std::vector<exchange::Binding> missing;
  for (const config::BindingDefinition& wanted : file.bindings) {
    if (wanted.vhost != vhost.name || wanted.source != router.name) continue;
    const exchange::Binding binding = to_binding(wanted);
    vhost.routes.contains(binding) ? bind(binding) : missing.push_back(binding);
  }
  for (const exchange::Binding& binding : missing) {
    if (const auto error = check_conflict(routes, router, binding))
      refusals->push_back(
          {vhost.name, router.name, describe_definition(vhost.name, binding) + ": " + error->text});
    bind(binding);
  }
}

}  // namespace

std::string describe_definition(std::string_view kind, const std::string& vhost,
                                const std::string& name) {
  const std::string text = fmt::format("{} '{}'", kind, name);
  return vhost.empty() ? text : fmt::format("{} in vhost '{}'", text, vhost);
}

std::string describe_definition(const std::string& vhost, const exchange::Binding& binding) {
  std::string terms = binding.routing_key.empty() ? "" : " with key '" + binding.routing_key + "'";
  for (const auto& [key, value] : protocol::FieldTable(binding.arguments))
    terms += fmt::format(" ({}: {})", key, value.to_text());
  return fmt::format("binding from '{}' to '{}'{} in vhost '{}'", binding.source,
                     binding.destination, terms, vhost);
}

std::string describe_table_change(const std::string& before, const std::string& after) {
  std::string text;
  for (const std::string_view key : changed_table_keys(before, after))
    text.append(text.empty() ? "" : ", ").append(describe_key_change(key, before, after));
  return text;
}

std::optional<Drift> drift_of(const Control& control, const config::QueueDefinition& queue) {
  using enum Drift::State;
  const auto drift = [&queue](Drift::State state, std::string difference) {
    return Drift{state,
                 "queue",
                 queue.vhost,
                 queue.name,
                 describe_definition("queue", queue.vhost, queue.name),
                 std::move(difference)};
  };
  Vhost* vhost = control.vhosts.find(queue.vhost);
  const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue.name);
  if (record == nullptr || record->deleting) return drift(kMissing, "");
  if (record->from_arguments->holds_discards)
    return drift(kConflict, "the broker keeps discarded messages under this name");
  if (record->exclusive) return drift(kConflict, describe_flag_change("exclusive", false));
  if (record->durable != queue.durable)
    return drift(kConflict, describe_flag_change("durable", queue.durable));
  if (record->auto_delete != queue.auto_delete)
    return drift(kConflict, describe_flag_change("auto_delete", queue.auto_delete));
  const std::string wanted = arguments_from_file(*vhost, *record, queue);
  const auto keys = changed_table_keys(record->arguments, wanted);
  if (keys.empty()) return std::nullopt;
  for (const std::string_view key : keys) {
    if (!can_change_argument(*record, key))
      return drift(kConflict, describe_key_change(key, record->arguments, wanted));
  }
  return drift(kArguments, describe_table_change(record->arguments, wanted));
}

std::optional<Drift> drift_of(const Control& control, const config::ExchangeDefinition& wanted) {
  Drift drift{Drift::State::kMissing, "exchange", wanted.vhost, wanted.name,
              describe_definition("exchange", wanted.vhost, wanted.name)};
  Vhost* vhost = control.vhosts.find(wanted.vhost);
  const ExchangeRecord* record = vhost == nullptr ? nullptr : vhost->find_exchange(wanted.name);
  if (record == nullptr) return drift;
  const std::string arguments = describe_table_change(record->spec.arguments, wanted.arguments);
  const std::string conflict = exchange_conflict(*record, wanted);
  if (conflict.empty() && arguments.empty()) return std::nullopt;
  drift.state = conflict.empty() ? Drift::State::kArguments : Drift::State::kConflict;
  drift.difference = conflict.empty() ? arguments : conflict;
  drift.changes_routing =
      exchange::exchange_type_name(record->spec.type) != wanted.type || !arguments.empty();
  return drift;
}

std::optional<Drift> drift_of(const Control& control, const config::BindingDefinition& wanted) {
  // Turning that exchange on needs a restart.
  if (wanted.source == config::kEventExchange && wanted.vhost != control.event_vhost)
    return std::nullopt;
  const Vhost* vhost = control.vhosts.find(wanted.vhost);
  const exchange::Binding binding = to_binding(wanted);
  if (vhost != nullptr && vhost->routes.contains(binding)) return std::nullopt;
  return Drift{Drift::State::kMissing, "exchange", wanted.vhost, wanted.source,
               describe_definition(wanted.vhost, binding)};
}

bool find_some_drift(const Control& control, const config::Definitions& file, std::size_t* position,
                     std::vector<Drift>* found) {
  constexpr std::size_t kStep = 256;
  const std::size_t step_end = *position + kStep;
  std::size_t list_start = 0;
  const auto compare = [&](const auto& list) {
    for (; *position < std::min(step_end, list_start + list.size()); ++*position) {
      if (auto drift = drift_of(control, list[*position - list_start]))
        found->push_back(std::move(*drift));
    }
    list_start += list.size();
  };
  compare(file.exchanges);
  compare(file.queues);
  compare(file.bindings);
  return *position < list_start;
}

std::string arguments_from_file(const Vhost& vhost, const QueueRecord& record,
                                const config::QueueDefinition& queue) {
  QueueDeclaration wanted;
  wanted.durable = queue.durable;
  wanted.auto_delete = queue.auto_delete;
  wanted.arguments = queue.arguments;
  return arguments_of(vhost, wanted, &record);
}

config::QueueSettings settings_from_file(const Vhost& vhost, const QueueRecord& record,
                                         const config::QueueDefinition& queue) {
  const std::string wanted = arguments_from_file(vhost, record, queue);
  config::QueueSettings settings;
  config::restore_queue_arguments({queue.vhost, queue.name}, protocol::FieldTable(wanted),
                                  &settings, record.is_legacy);
  // An operator may have paused or resumed the queue since its declaration.
  if (!changed_table_keys(record.arguments, wanted).contains("x-paused"))
    settings.paused = record.from_arguments->paused;
  settings.has_strict_requeue_order = record.from_arguments->has_strict_requeue_order;
  return settings;
}

std::vector<PredictedRefusal> predict_refusals(const Control& control,
                                               const config::Definitions& file,
                                               const Policies& policies) {
  std::vector<PredictedRefusal> refusals;
  predict_limits(control, file, &refusals);
  predict_invalid_bindings(control, file, &refusals);
  for (const config::ExchangeDefinition& wanted : file.exchanges) {
    ExchangeRecord record;
    record.spec.name = wanted.name;
    record.spec.type = exchange::parse_exchange_type(wanted.type).value_or(record.spec.type);
    record.spec.arguments = wanted.arguments;
    const auto drift = drift_of(control, wanted);
    if (!is_router(record.spec) || (drift && drift->state == Drift::State::kConflict)) continue;
    record.spec.counters = std::make_shared<exchange::RouterCounters>();
    Vhost empty;
    empty.name = wanted.vhost;
    const bool is_missing = drift && drift->state == Drift::State::kMissing;
    const Vhost& vhost = is_missing ? empty : *control.vhosts.find(wanted.vhost);
    policies.apply_to(vhost, &record);
    if (record.spec.router.conflict == config::Conflict::kReject)
      predict_rule_conflicts(vhost, file, record.spec, &refusals);
  }
  return refusals;
}

}  // namespace leveret::server
