#include "server/core/control/loading/file_arguments.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "config/model/setting_table.h"
#include "protocol/base/words.h"
#include "server/core/control/loading/file_drift.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/exchanges.h"

namespace leveret::server {
namespace {

void add_previous_arguments(QueueRecord& record, const std::string& arguments) {
  std::vector<std::string>& previous = record.previous_arguments;
  std::erase(previous, arguments);
  if (previous.size() >= config::kPreviousArgumentsMax) {
    // The oldest set stays, because applications that were never updated declare that one. So does
    // the set behind has_default_type().
    const bool has_type = names_queue_type(record.arguments);
    previous.erase(previous.begin() + (has_type && !names_queue_type(previous[1]) ? 2 : 1));
  }
  previous.push_back(arguments);
}

// edit() changes the record, which is then stored.
void edit_queue(Control& control, Vhost& vhost, const std::string& name, const auto& edit) {
  QueueRecord& record = vhost.queues.at(name);
  control.turn.record_undo(vhost, [name, before = record](Vhost& same) {
    QueueRecord* changed = same.find_queue(name, before.id);
    if (changed == nullptr) return;
    changed->arguments = before.arguments;
    changed->previous_arguments = before.previous_arguments;
    changed->from_arguments = before.from_arguments;
    changed->origin = before.origin;
  });
  edit(record);
  if (record.store_id != 0) control.turn.record(put_change(vhost, name, record));
}

void note_file_queue(Control& control, Vhost& vhost, const config::QueueDefinition& queue) {
  const auto drift = drift_of(control, queue);
  if (drift && drift->state != Drift::State::kArguments) return;
  const QueueRecord& record = vhost.queues.at(queue.name);
  const bool takes_default_type = record.from_arguments->type != config::QueueType::kClassic &&
                                  !names_queue_type(queue.arguments) && !has_default_type(record);
  if (!control.origins.may_take_over ||
      (!takes_default_type && record.origin == config::Origin::kConfiguration))
    return;
  edit_queue(control, vhost, queue.name, [&](QueueRecord& it) {
    it.origin = config::Origin::kConfiguration;
    if (takes_default_type) add_previous_arguments(it, queue.arguments);
  });
}

void note_file_exchange(Control& control, Vhost& vhost, const std::string& name) {
  ExchangeRecord* record = vhost.find_exchange(name);
  if (record == nullptr || record->origin == config::Origin::kConfiguration ||
      !control.origins.may_take_over)
    return;
  record->origin = config::Origin::kConfiguration;
  if (is_stored(*record)) control.turn.record(put_change(vhost, *record));
  control.turn.record_undo(vhost, [name](Vhost& same) {
    if (ExchangeRecord* changed = same.find_exchange(name))
      changed->origin = config::Origin::kClient;
  });
}

}  // namespace

void change_queue_arguments(Control& control, const config::Definitions& objects) {
  // A rollback still sends the refused settings to the queues, so the old ones must follow them.
  control.turn.record_undo([&control] {
    control.turn.after_roll_back([&control] {
      control.sweep.add_all(ObjectKind::kQueue);
      control.sweep.finish();
    });
  });
  for (const config::QueueDefinition& queue : objects.queues) {
    if (!has_new_arguments(control, queue)) continue;
    Vhost& vhost = *control.vhosts.find(queue.vhost);
    edit_queue(control, vhost, queue.name, [&](QueueRecord& record) {
      record.from_arguments = settings_from_file(vhost, record, queue);
      const std::string old =
          std::exchange(record.arguments, arguments_from_file(vhost, record, queue));
      add_previous_arguments(record, old);
    });
    control.sweep.add_queue(vhost.name, queue.name);
  }
}

void change_exchange_arguments(Control& control, const config::Definitions& objects) {
  for (const config::ExchangeDefinition& it : objects.exchanges) {
    if (has_new_arguments(control, it))
      replace_exchange_arguments(control, *control.vhosts.find(it.vhost), it.name, it.arguments);
  }
}

std::vector<config::ExchangeDefinition> other_exchange_arguments(const Control& control,
                                                                 const config::AppliedState& last,
                                                                 const config::Definitions& file) {
  std::map<Policies::Name, std::vector<std::string>> sets;
  for (const auto& it : last.other_exchange_arguments)
    sets[{it.vhost, it.name}].push_back(it.arguments);
  const auto find = [&control](const std::string& vhost_name, const std::string& name) {
    Vhost* vhost = control.vhosts.find(vhost_name);
    return vhost == nullptr ? nullptr : vhost->find_exchange(name);
  };
  for (const config::ExchangeDefinition& wanted : file.exchanges) {
    const ExchangeRecord* record = find(wanted.vhost, wanted.name);
    if (record == nullptr || record->spec.arguments == wanted.arguments) continue;
    std::vector<std::string>& own = sets[{wanted.vhost, wanted.name}];
    for (const std::string& arguments : {record->spec.arguments, wanted.arguments}) {
      if (!has_word(own, arguments)) own.push_back(arguments);
    }
    // As with queues, the oldest set stays.
    while (own.size() > config::kPreviousArgumentsMax + 1) own.erase(own.begin() + 1);
  }
  std::vector<config::ExchangeDefinition> all;
  for (const auto& [exchange, own] : sets) {
    if (find(exchange.first, exchange.second) == nullptr) continue;
    for (const std::string& arguments : own)
      all.push_back({.vhost = exchange.first, .name = exchange.second, .arguments = arguments});
  }
  return all;
}

std::vector<config::QueueDefinition> known_queue_arguments(const Control& control,
                                                           const config::Configuration& last,
                                                           const config::Definitions& file) {
  const auto find = [&control](const config::QueueDefinition& queue) {
    Vhost* vhost = control.vhosts.find(queue.vhost);
    return vhost == nullptr ? nullptr : vhost->find_queue(queue.name);
  };
  std::map<Policies::Name, std::vector<config::QueueDefinition>> sets;
  for (const auto& it : last.applied.queue_arguments) sets[{it.vhost, it.name}].push_back(it);
  // A queue that is not durable has no record at a start.
  for (const config::QueueDefinition& it : last.definitions.queues) {
    if (find(it) == nullptr) sets.try_emplace({it.vhost, it.name}, 1, it);
  }
  std::set<Policies::Name> declared;
  for (const config::QueueDefinition& wanted : file.queues) {
    const QueueRecord* record = find(wanted);
    const bool differs = record != nullptr && drift_of(control, wanted);
    if (!differs && !sets.contains({wanted.vhost, wanted.name})) continue;
    declared.insert({wanted.vhost, wanted.name});
    std::vector<config::QueueDefinition>& own = sets[{wanted.vhost, wanted.name}];
    if (differs && own.empty()) own.emplace_back(wanted).arguments = record->arguments;
    std::erase_if(own, [&wanted](const auto& it) { return it.arguments == wanted.arguments; });
    own.push_back(wanted);
    while (own.size() > config::kPreviousArgumentsMax + 1) own.erase(own.begin() + 1);
  }
  std::vector<config::QueueDefinition> all;
  for (const auto& [queue, own] : sets) {
    if (own.size() > 1 && (declared.contains(queue) || find(own.back()) != nullptr))
      all.insert(all.end(), own.begin(), own.end());
  }
  return all;
}

void note_file_declarations(Control& control, const config::Configuration& configuration) {
  FileOrigins& origins = control.origins;
  origins.exchange_arguments.clear();
  for (const config::ExchangeDefinition& it : configuration.applied.other_exchange_arguments)
    origins.exchange_arguments.emplace(Policies::Name{it.vhost, it.name}, it.arguments);
  origins.queue_arguments.clear();
  for (const config::QueueDefinition& it : configuration.applied.queue_arguments)
    origins.queue_arguments[{it.vhost, it.name}].sets.push_back(it);
  for (const config::ExchangeDefinition& it : configuration.definitions.exchanges) {
    if (Vhost* vhost = control.vhosts.find(it.vhost)) note_file_exchange(control, *vhost, it.name);
  }
  for (const config::QueueDefinition& it : configuration.definitions.queues) {
    if (Vhost* vhost = control.vhosts.find(it.vhost)) note_file_queue(control, *vhost, it);
    const auto known = origins.queue_arguments.find({it.vhost, it.name});
    if (known != origins.queue_arguments.end()) known->second.is_in_file = true;
  }
}

}  // namespace leveret::server
