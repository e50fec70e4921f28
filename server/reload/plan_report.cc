#include "server/reload/plan_report.h"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>
#include <utility>

#include "protocol/base/words.h"
#include "server/core/control/loading/rows.h"
#include "server/links/shovels/shovel_queues.h"
#include "server/links/shovels/shovels.h"
#include "server/management/diagnosis/loss_preview.h"
#include "server/reload/catalog_changes.h"
#include "server/reload/planned_state.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

namespace {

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

class PlanReporter {
 public:
  PlanReporter(BrokerContext& node, const FilePlan& plan, const QueueRows& queues,
               ReloadReport& report)
      : node_(node), plan_(plan), queues_(queues), report_(report) {
    on_control([this](const Control& control) {
      state_.emplace(control, plan_.objects, plan_.policies, control.policies);
    });
  }

  void add_full_vhosts() {
    std::map<std::string, std::uint64_t> bytes;
    for (const QueueRow& queue : queues_) {
      if (!queue.listed.settings.holds_discards)
        bytes[queue.vhost()] += queue.state.bytes() + queue.state.depth.dead_bytes;
    }
    const auto in_force = node_.registry.in_force();
    for (const config::VhostDefinition& vhost : fresh_.definitions.vhosts) {
      const auto is_full = [size = bytes[vhost.name]](const config::VhostDefinition* it) {
        return it != nullptr && it->limits.max_bytes >= 0 &&
               std::cmp_greater_equal(size, it->limits.max_bytes);
      };
      if (is_full(&vhost) && !is_full(in_force->vhosts.get({vhost.name})))
        report_.add("warning", "vhost '" + vhost.name +
                                   "' is at its new limit max_bytes, so its publishers will be "
                                   "blocked");
    }
  }

  void add_objects() {
    for (const Drift& drift : find_drift(node_, plan_.objects)) {
      if (drift.state == Drift::State::kMissing) report_.add("add", drift.object);
      if (drift.state == Drift::State::kArguments)
        report_.add("change", drift.object + ": " + drift.difference);
    }
    for (const auto& [source, bindings] : state_->removed_bindings()) {
      for (const exchange::Binding& it : bindings)
        report_.add("remove", describe_definition(source.first, it));
    }
  }

  // What has left the file, and stays.
  void add_kept() {
    const config::Catalog file = config::catalog_of(fresh_.definitions);
    for (const config::VhostDefinition& it : old_file_->vhosts) {
      if (!file.vhosts.contains({it.name}) && plan_.in_force.vhosts.contains({it.name}))
        report_.add("keep",
                    "vhost '" + it.name +
                        "' has left the file, and stays; the next start removes it if it is empty");
    }
    for (const config::UserDefinition& it : old_file_->users) {
      if (!file.users.contains({it.name}) && plan_.in_force.users.contains({it.name}))
        report_.add("keep", "user '" + it.name +
                                "' was changed at run time, and stays until it is deleted");
    }
    on_control([&](const Control& control) {
      add_kept(control, "exchange", &config::Definitions::exchanges, &Vhost::exchanges);
      add_kept(control, "queue", &config::Definitions::queues, &Vhost::queues);
      add_kept_bindings(control);
    });
  }

  void add_clients() {
    const config::AccessTable access(plan_.in_force, users_->table.get());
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
    const Backlogs backlogs = backlogs_of(queues_);
    const ShovelQueueChanges of_shovels(*node_.registry.in_force(), plan_.in_force);
    Backlogs arrivals;
    on_control([&](const Control&) { arrivals = state_->expected_arrivals(backlogs); });
    for (const QueueRow& queue : queues_) {
      if (const auto at = arrivals.find({queue.vhost(), queue.name()}); at != arrivals.end())
        on_control([&](const Control&) { add_later_overflow(queue, at->second); });
      const auto backlog = backlogs.find({queue.vhost(), queue.name()});
      if (backlog == backlogs.end()) continue;
      if (of_shovels.released.contains(backlog->first)) {
        add_released_queue(queue, backlog->second.messages);
        if (plan_.consent == Consent::kAll) continue;
      }
      std::optional<config::QueueSettings> then;
      on_control([&](const Control&) {
        then = state_->settings_of(backlog->first);
        if (then) add_lost_routes(queue, *then, backlog->second);
      });
      if (then && *then != queue.listed.settings) add_loss(queue, *then);
    }
  }

  void add_remote_backlogs(Shovels& shovels) {
    for (const auto& shovel : shovels.list()) {
      const config::ParameterDefinition& old = shovel->definition();
      const auto* fresh = plan_.in_force.parameters.get(config::catalog_key(old));
      if ((fresh != nullptr && *fresh == old) || shovel->stuck_backlog().empty()) continue;
      const std::uint64_t count = shovel->progress().pending + shovel->progress().remote_ready;
      if (count == 0) continue;
      report_.lost += count;
      report_.add("drop", count_of_messages(count) + " of " +
                              describe_definition("shovel", old.vhost, old.name) +
                              ", in its temporary queue on the source broker");
    }
  }

 private:
  void add_released_queue(const QueueRow& queue, std::uint64_t count) {
    const std::string text = count_of_messages(count) + " of " +
                             describe_definition("queue", queue.vhost(), queue.name()) +
                             ", whose shovel is removed or gets another source";
    if (plan_.consent != Consent::kAll) return report_.add("keep", text);
    report_.lost += count;
    report_.add("drop", text);
  }

  void on_control(const std::function<void(const Control&)>& task) const {
    call_on(node_.loops.control(), [&task](Loop& loop) { task(loop.part<Control>()); });
  }

  void add_kept(const Control& control, std::string_view kind, auto list, auto records) {
    std::set<PlanName> named;
    for (const auto& it : fresh_.definitions.*list) named.insert({it.vhost, it.name});
    for (const auto& it : (*old_file_).*list) {
      const Vhost* vhost = control.vhosts.find(it.vhost);
      if (!named.contains({it.vhost, it.name}) && vhost != nullptr &&
          (vhost->*records).contains(it.name))
        report_.add("keep", describe_definition(kind, it.vhost, it.name) +
                                " has left the file, and stays until it is deleted");
    }
  }

  void add_kept_bindings(const Control& control) {
    std::map<std::string, BindingSet> named;
    for (const auto& it : fresh_.definitions.bindings) named[it.vhost].insert(to_binding(it));
    for (const auto& it : old_file_->bindings) {
      const Vhost* vhost = control.vhosts.find(it.vhost);
      const exchange::Binding binding = to_binding(it);
      if (vhost != nullptr && !named[it.vhost].contains(binding) &&
          !vhost->file_bindings.contains(binding) && vhost->routes.contains(binding))
        report_.add("keep",
                    describe_definition(it.vhost, binding) +
                        " has left the file, and stays because a client has declared it too");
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

  void add_lost_routes(const QueueRow& queue, const config::QueueSettings& then,
                       const Backlog& backlog) {
    const std::string messages = count_of_messages(backlog.messages) + " of " +
                                 describe_definition("queue", queue.vhost(), queue.name());
    if (may_expire(then, backlog) &&
        state_->loses_dead_letter_route(queue.vhost(), queue.listed.settings, then))
      report_.add("warning",
                  messages + " may lose the dead-letter route, and be dropped at expiry");
    const auto& [routes, alternates, queues] =
        state_->onward_from({queue.vhost(), queue.name()}, backlog);
    for (const config::AlternateHold& it : alternates)
      report_.add("warning", messages + " may be dropped without the alternate exchange '" +
                                 it.alternate + "'");
    if (!routes.empty())
      report_.add("warning", messages + " may be dropped without the " +
                                 describe_definition(queue.vhost(), routes.front()));
  }

  void add_later_overflow(const QueueRow& queue, Backlog all) {
    const auto then = state_->settings_of({queue.vhost(), queue.name()});
    all.add({queue.state.messages(), queue.state.bytes()});
    const std::string text = then ? overflow_of(queue.listed.settings, *then, all) : "";
    if (!text.empty())
      report_.add("warning", describe_definition("queue", queue.vhost(), queue.name()) + ": " +
                                 text + " when those arrive that wait for a TTL or a delay");
  }

  void add_refused_publishes(const QueueRow& queue, const config::QueueSettings& then) {
    const auto refuses = [&depth = queue.state.depth](const config::QueueSettings& it) {
      return it.overflow != config::Overflow::kDropHead &&
             (std::cmp_greater_equal(depth.ready, config::kLengthLimit.of(it)) ||
              std::cmp_greater_equal(depth.ready_bytes, config::kBytesLimit.of(it)));
    };
    if (refuses(then) && !refuses(queue.listed.settings))
      report_.add("warning", describe_definition("queue", queue.vhost(), queue.name()) +
                                 " will refuse new messages until it is shorter");
  }

  void add_loss(const QueueRow& queue, const config::QueueSettings& then) {
    const std::uint64_t ready = queue.state.depth.ready;
    const std::uint64_t dead = queue.state.depth.dead;
    const auto messages = [&queue](std::uint64_t count) {
      return count_of_messages(count) + " of " +
             describe_definition("queue", queue.vhost(), queue.name());
    };
    add_refused_publishes(queue, then);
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
    on_control([&](const Control&) { is_kept = state_->keeps_dead_letters(queue.vhost(), then); });
    if (is_kept) return report_.add("dead-letter", text);
    if (then.dead_letter_exchange)
      text += ", unless its dead-letter exchange routes them to a queue with room";
    report_.lost += count;
    report_.add("drop", text);
  }

  BrokerContext& node_;
  const FilePlan& plan_;
  const QueueRows& queues_;
  ReloadReport& report_;
  const config::Configuration& fresh_ = plan_.configuration;
  const std::shared_ptr<const config::Definitions> old_file_ = node_.file_definitions.get();
  const std::shared_ptr<const Users> users_ = node_.users.get();
  LossPreview preview_{node_};
  std::optional<PlannedState> state_;
};

}  // namespace

void report_plan(BrokerContext& node, Shovels& shovels, const FilePlan& plan,
                 const QueueRows& queues, ReloadReport* report) {
  report_catalog_changes(*node.registry.in_force(), plan.in_force, report);
  PlanReporter reporter(node, plan, queues, *report);
  reporter.add_objects();
  reporter.add_kept();
  reporter.add_clients();
  reporter.add_losses();
  reporter.add_full_vhosts();
  reporter.add_remote_backlogs(shovels);
}

}  // namespace leveret::server
