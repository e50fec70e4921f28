#include "server/reload/plan.h"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>
#include <utility>

#include "protocol/base/words.h"
#include "server/core/control/apply.h"
#include "server/core/control/rows.h"
#include "server/management/diagnosis/loss_preview.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// Only policies are shown with values. Users and parameters hold secrets.
template <typename Definition>
std::string plan_line(std::string_view kind, const Definition* old, const Definition* fresh) {
  const Definition& it = fresh != nullptr ? *fresh : *old;
  if constexpr (requires { it.pattern; }) {
    std::string text = describe_definition(kind, it.vhost, it.name);
    if (fresh == nullptr) return text;
    const std::string keys = describe_table_change(old ? old->definition : "", it.definition);
    return keys.empty() ? text : text + ": " + keys;
  } else if constexpr (requires { it.component; }) {
    return describe_definition(it.component + " " + std::string(kind), it.vhost, it.name);
  } else if constexpr (requires { it.user; }) {
    return describe_definition(kind, it.vhost, it.user);
  } else {
    return describe_definition(kind, "", it.name);
  }
}

// Whether a stricter TTL or length limit would act on the queue's unacked messages after a requeue.
bool endangers_unacked(const QueueRow& queue, const config::QueueSettings& then) {
  const auto& depth = queue.state.depth;
  const config::QueueSettings& now = queue.listed.settings;
  if (depth.unacked == 0 || queue.state.stream) return false;
  const auto exceeds = [&](auto member, std::uint64_t amount) {
    const auto limit = [member](const config::QueueSettings& it) {
      return it.overflow == config::Overflow::kDropHead ? (it.*member).value_or(INT64_MAX)
                                                        : INT64_MAX;
    };
    return limit(then) < limit(now) && std::cmp_greater(amount, limit(then));
  };
  return then.message_ttl_ms.value_or(INT64_MAX) < now.message_ttl_ms.value_or(INT64_MAX) ||
         exceeds(&config::QueueSettings::max_length, depth.ready + depth.unacked) ||
         exceeds(&config::QueueSettings::max_length_bytes, depth.ready_bytes + depth.unacked_bytes);
}

class DefinitionPlan {
 public:
  DefinitionPlan(BrokerContext& node, const config::Configuration& fresh, ReloadReport& report)
      : node_(node), fresh_(fresh), report_(report) {
    config::Configuration all;
    all.settings = fresh.settings;
    all.definitions = config::definitions_of(after_);
    policies_ = Policies(all);
    for (const auto& queue : fresh.definitions.queues)
      file_queues_[{queue.vhost, queue.name}] = &queue;
    for (const auto& binding : fresh.definitions.bindings)
      file_bindings_[binding.vhost].insert(to_binding(binding));
  }

  void add_catalog() {
    const auto compare = [this](std::string_view kind, auto member) {
      each_difference(before_.*member, after_.*member,
                      [&](const auto&, const auto* old, const auto* fresh) {
                        report_.add(old == nullptr     ? "add"
                                    : fresh == nullptr ? "remove"
                                                       : "change",
                                    plan_line(kind, old, fresh));
                      });
    };
    compare("vhost", &config::Catalog::vhosts);
    compare("user", &config::Catalog::users);
    compare("permissions of user", &config::Catalog::permissions);
    compare("topic permissions of user", &config::Catalog::topic_permissions);
    compare("policy", &config::Catalog::policies);
    compare("operator policy", &config::Catalog::operator_policies);
    compare("parameter", &config::Catalog::parameters);
  }

  void add_objects(bool is_signal) {
    const auto refuse = [&](const std::string& text) {
      is_signal ? report_.add("skip", text) : report_.fail(text);
    };
    for (const Drift& drift : find_drift(node_, fresh_.definitions)) {
      const std::string change = drift.object + ": " + drift.difference;
      if (drift.state == Drift::State::kMissing) {
        report_.add("add", drift.object);
      } else if (drift.state == Drift::State::kConflict) {
        refuse(fmt::format("{} cannot be applied; delete the {} first, or undo the change", change,
                           drift.kind));
      } else if (is_signal) {
        refuse(change + "; run `leveretctl reload` to change arguments");
      } else {
        report_.add("change", change);
        new_arguments_.insert({drift.vhost, drift.name});
      }
    }
    on_control([&](const Control& control) {
      for (const std::string& text : predict_refusals(control, fresh_.definitions, policies_))
        refuse(text);
      for (const auto& [name, vhost] : control.vhosts.all()) {
        for (const exchange::Binding& binding : vhost->file_bindings) {
          if (!file_bindings_[name].contains(binding) && vhost->routes.contains(binding))
            report_.add("remove", describe_definition(name, binding));
        }
      }
      add_kept(control, "exchange", &config::Definitions::exchanges, &Vhost::exchanges);
      add_kept(control, "queue", &config::Definitions::queues, &Vhost::queues);
    });
  }

  void add_clients() {
    const config::AccessTable access(after_, users_->table.get());
    const std::vector<ConnectionState> connections = connection_states(node_);
    std::map<const ConnectionState*, std::set<std::string>> consumed;
    for (const ConsumerRow& row : consumer_rows(connections, queues_))
      consumed[row.connection].insert(row.queue->name());
    std::map<std::string, std::size_t> counts;
    for (const ConnectionState& client : connections) {
      const std::string loss = lost_access(access, client, consumed[&client]);
      if (!loss.empty())
        ++counts[fmt::format("client '{}' of user '{}' {}", client.label(), client.user, loss)];
    }
    for (const auto& [text, count] : counts)
      report_.add("revoke", count == 1 ? text : fmt::format("{} ({} connections)", text, count));
  }

  void add_losses() {
    for (const QueueRow& queue : queues_) {
      const auto& depth = queue.state.depth;
      if (depth.ready + depth.unacked + depth.dead + depth.waiting == 0 && !queue.state.stream)
        continue;
      std::optional<config::QueueSettings> then;
      on_control([&](const Control& control) {
        then = settings_after(control, {queue.vhost(), queue.name()});
      });
      if (then && *then != queue.listed.settings) add_loss(queue, *then);
    }
  }

 private:
  using Name = std::pair<std::string, std::string>;  // vhost and name

  void on_control(const std::function<void(const Control&)>& task) const {
    call_on(node_.loops.control(), [&task](Loop& loop) { task(loop.part<Control>()); });
  }

  void add_kept(const Control& control, std::string_view kind, auto list, auto records) {
    std::set<Name> named;
    for (const auto& it : fresh_.definitions.*list) named.insert({it.vhost, it.name});
    const auto old_file = node_.file_definitions.get();
    for (const auto& it : (*old_file).*list) {
      const Vhost* vhost = control.vhosts.find(it.vhost);
      if (!named.contains({it.vhost, it.name}) && vhost != nullptr &&
          (vhost->*records).contains(it.name))
        report_.add("keep", describe_definition(kind, it.vhost, it.name) +
                                " has left the file, and stays until it is deleted");
    }
  }

  std::string lost_access(const config::AccessTable& access, const ConnectionState& client,
                          const std::set<std::string>& consumed) const {
    // Tokens and the auth service bring their own permissions.
    const auto old = users_->table->find(client.user, client.vhost);
    if (!old) return "";
    const bool is_remote = client.kind == ConnectionKind::kClient && !client.peer.is_loopback;
    if (access.find_user(client.user) == nullptr ||
        (is_remote && has_word(fresh_.settings.loopback_users, client.user)))
      return "is disconnected";
    const auto rights = access.find(client.user, client.vhost);
    if (!rights) return "loses access to vhost '" + client.vhost + "'";
    const auto loses = [&](config::Access kind, const std::string& name) {
      return old->allows(kind, name) && !rights->allows(kind, name);
    };
    for (const std::string& queue : consumed) {
      if (loses(config::Access::kRead, queue)) return "can no longer consume from '" + queue + "'";
    }
    for (const ChannelState& channel : client.channels) {
      for (const std::string& exchange : channel.exchanges) {
        const std::string name = exchange.empty() ? "amq.default" : exchange;
        if (loses(config::Access::kWrite, name)) return "can no longer publish to '" + name + "'";
      }
    }
    return "";
  }

  // Empty if the queue does not exist after the reload.
  std::optional<config::QueueSettings> settings_after(const Control& control,
                                                      const Name& queue) const {
    Vhost* vhost = control.vhosts.find(queue.first);
    const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue.second);
    if (vhost == nullptr || (record == nullptr && !file_queues_.contains(queue)))
      return std::nullopt;
    const config::QueueSettings declared =
        record != nullptr && !file_queues_.contains(queue) ? *record->from_arguments
        : record != nullptr && !new_arguments_.contains(queue)
            ? with_pending_protection(*vhost, *record, *file_queues_.at(queue))
            : settings_from_file(*vhost, record == nullptr ? QueueRecord() : *record,
                                 *file_queues_.at(queue));
    return policies_.in_force(*vhost, queue.second, declared).settings;
  }

  // True only if every dead letter, whatever its own routing key, reaches a queue without limits.
  bool keeps_dead_letters(const Control& control, const std::string& vhost_name,
                          const config::QueueSettings& then) {
    const auto has_room = [&](const std::string& name) {
      const auto target = settings_after(control, {vhost_name, name});
      return target && !target->max_length && !target->max_length_bytes &&
             !target->message_ttl_ms && !target->expires_ms && !target->deduplicates;
    };
    Vhost* vhost = control.vhosts.find(vhost_name);
    if (vhost == nullptr || !then.dead_letter_exchange) return false;
    const std::string& source = *then.dead_letter_exchange;
    const auto& key = then.dead_letter_routing_key;
    if (source.empty()) return key && has_room(*key);
    std::string_view type;
    for (const auto& it : fresh_.definitions.exchanges) {
      if (it.vhost == vhost_name && it.name == source) type = it.type;
    }
    if (const auto* record = vhost->find_exchange(source))
      type = exchange::exchange_type_name(record->spec.type);
    const auto takes_all = [&](const exchange::Binding& it) {
      if (it.source != source || it.to_exchange) return false;
      return (type == "fanout" || (type == "topic" && it.routing_key == "#") ||
              ((type == "topic" || type == "direct") && it.routing_key == key)) &&
             has_room(it.destination);
    };
    return std::ranges::any_of(file_bindings_[vhost_name], takes_all) ||
           std::ranges::any_of(vhost->routes.bindings_from(source), [&](const auto& it) {
             return !vhost->file_bindings.contains(it) && takes_all(it);
           });
  }

  void add_loss(const QueueRow& queue, const config::QueueSettings& then) {
    const std::uint64_t ready = queue.state.depth.ready;
    const std::uint64_t dead = queue.state.depth.dead;
    const auto messages = [&queue](std::uint64_t count) {
      return fmt::format("{} message{} of {}", count, count == 1 ? "" : "s",
                         describe_definition("queue", queue.vhost(), queue.name()));
    };
    if (endangers_unacked(queue, then))
      report_.add("warning", messages(queue.state.depth.unacked) +
                                 ", now unacked, may exceed the new limit or TTL if requeued");
    const std::uint64_t all = ready + dead + queue.state.depth.waiting;
    if (all == 0 && !queue.state.stream) return;
    if (LossPreview::expires_sooner(queue, then)) {
      report_.lost += all;
      return report_.add("drop", fmt::format("{}, which expires after {} ms without use",
                                             messages(all), *then.expires_ms));
    }
    if (dead > 0 && queue.listed.settings.keeps_dead_letters() && !then.keeps_dead_letters()) {
      report_.lost += dead;
      report_.add("drop", messages(dead) + ", held for at-least-once dead-lettering");
    }
    // Messages that expire within moments of the reload are lost to it as well.
    constexpr std::int64_t kSoonMs = 5000;
    config::QueueSettings soon = then;
    const auto ttl = queue.state.stream ? &config::QueueSettings::max_age_ms
                                        : &config::QueueSettings::message_ttl_ms;
    const bool lowers_ttl =
        (then.*ttl).value_or(INT64_MAX) < (queue.listed.settings.*ttl).value_or(INT64_MAX);
    if (lowers_ttl) *(soon.*ttl) -= kSoonMs;
    std::uint64_t count = ready + queue.state.depth.waiting;
    bool is_exact = false;
    try {
      count = preview_.lost_of(queue, soon);
      is_exact = !preview_.is_upper_bound();
    } catch (const std::runtime_error&) {
      // A queue that cannot be read, such as on a full disk, must not prevent a reload.
    }
    if (lowers_ttl && count < ready)
      report_.add("warning", fmt::format("{} will expire at an age of {} ms",
                                         messages(ready - count), *(then.*ttl)));
    if (count == 0) return;
    std::string text = (is_exact ? "" : "up to ") + messages(count);
    bool is_kept = false;
    on_control([&](const Control& control) {
      is_kept = keeps_dead_letters(control, queue.vhost(), then);
    });
    if (is_kept) return report_.add("dead-letter", text);
    if (then.dead_letter_exchange)
      text += ", unless its dead-letter exchange routes them to a queue with room";
    report_.lost += count;
    report_.add("drop", text);
  }

  BrokerContext& node_;
  const config::Configuration& fresh_;
  ReloadReport& report_;
  const config::Catalog before_ = *node_.registry.in_force();
  const config::Catalog after_ = node_.registry.preview(fresh_);
  const std::shared_ptr<const Users> users_ = node_.users.get();
  const QueueRows queues_{node_, {}};
  LossPreview preview_{node_};
  Policies policies_;
  std::map<Name, const config::QueueDefinition*> file_queues_;
  std::map<std::string, BindingSet> file_bindings_;  // by vhost
  std::set<Name> new_arguments_;
};

}  // namespace

void plan_definitions(BrokerContext& node, const config::Configuration& fresh, bool is_signal,
                      ReloadReport* report) {
  DefinitionPlan plan(node, fresh, *report);
  plan.add_catalog();
  plan.add_objects(is_signal);
  plan.add_clients();
  plan.add_losses();
}

}  // namespace leveret::server
