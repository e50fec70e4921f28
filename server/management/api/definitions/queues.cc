#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/management/api/clients/connections.h"
#include "server/management/api/definitions/policies.h"
#include "server/management/api/definitions/shapes.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/management/api/messages/group_names.h"
#include "server/management/api/name_page.h"
#include "server/management/api/node/findings.h"
#include "server/management/api/node/reload.h"
#include "server/management/api/rate_samples.h"
#include "server/management/diagnosis/queue_diagnosis.h"

namespace leveret::server {
namespace {

// The queues that a request names, and what is needed to write them.
class QueueAnswer {
 public:
  explicit QueueAnswer(Call& call) : call_(call) {
    if (with_stats_) connections_ = read_connections();
    for (const ConnectionState& connection : connections_)
      owners_.emplace(connection.id, &connection);
  }

  HttpResponse answer() {
    Listing list(call_, Listing::Pages::kOnRequest);
    for (const QueueRow& row : queues_) {
      if (call_.sees_objects_in(row.vhost()) &&
          (only_.empty() || QueueDiagnosis(row, call_.history).is(only_)))
        list.add([this, &row](JsonWriter& out) { write(out, row); }, row.name());
    }
    return page_ ? list.answer_page(page_->size) : list.answer(one_);
  }

 private:
  std::vector<ConnectionState> read_connections() const {
    // Any connection may be one of the publishers that `explain` names.
    if (one_ && explains_ && !queues_.empty()) return connection_states(call_.node);
    std::vector<ConnectionId> ids;
    for (const QueueRow& row : queues_) {
      if (row.listed.exclusive_owner != ConnectionId()) ids.push_back(row.listed.exclusive_owner);
      const std::vector<ConnectionId>& consumers = row.state.consumer_connections;
      if (one_) ids.insert(ids.end(), consumers.begin(), consumers.end());
    }
    return connection_states(call_.node, std::move(ids));
  }

  void write(JsonWriter& out, const QueueRow& row) const {
    const ListedQueue& queue = row.listed;
    write_fields(out.field("vhost", row.vhost()), queue.definition);
    out.field("type", name_of(queue.settings.type))
        .field("exclusive", queue.exclusive_owner != ConnectionId());
    out.field("node", call_.node.name).field("state", queue.settings.paused ? "paused" : "running");
    if (const auto* policy = queue.policy.pausing_policy())
      out.field("paused_by_policy", policy->name);
    write_policies(out, queue.policy);
    if (queue.settings.type != config::QueueType::kClassic) {
      const std::vector members{call_.node.name};
      out.field("leader", call_.node.name).field("members", members).field("online", members);
    }
    if (queue.settings.delivery_limit) {
      out.field("delivery_limit", queue.settings.delivery_limit);
    } else if (queue.settings.type == config::QueueType::kQuorum &&
               (queue.settings.declines_delivery_limit ||
                queue.policy.find("delivery-limit") != nullptr)) {
      out.field("delivery_limit", "unlimited");
    }
    if (queue.settings.holds_discards) out.field("holds_discards", true);
    if (with_stats_) {
      write_state(out, row);
    } else if (with_totals_) {
      out.field("messages", row.state.messages())
          .field("messages_ready", row.state.depth.ready)
          .field("messages_unacknowledged", row.state.depth.unacked);
    }
    if (one_) write_details(out, row);
    if (explains_) write_diagnosis(out, row);
  }

  void write_diagnosis(JsonWriter& out, const QueueRow& row) const {
    const QueueDiagnosis diagnosis(row, call_.history);
    out.field("attention", diagnosis.weight())
        .field("trouble", diagnosis.trouble())
        .field("severity", name_of(diagnosis.severity()))
        .field("change_per_minute", diagnosis.change());
    out.field("loss", diagnosis.lost() > 0).field("lost", diagnosis.lost());
    if (!one_) return;
    std::string reason =
        diagnosis.reason(consumer_rows(connections_, queues_)) + describe_blocked_group(call_, row);
    const std::vector<std::string> holds = describe_holds(call_.node, row);
    for (const std::string& sentence : holds) reason += " " + sentence;
    write_holds(out.field("reason", reason), holds);
    const bool shared = row.listed.exclusive_owner == ConnectionId();
    call_.write_rights(
        out, "queue", row.name(),
        shared && (!row.listed.settings.holds_discards || call_.has(Role::kAdministrator)));
    write_file_origin(out, call_, &config::Definitions::queues, row.listed.definition);
    out.field("may_send", call_.may(row.vhost(), config::Access::kWrite, "exchange", ""));
    out.array("publishers", [&] {
      for (const ConnectionState& connection : connections_) {
        const auto sends_here = [&](const ChannelState& channel) {
          return channel.queues.contains(row.listed.id);
        };
        if (!call_.sees(connection) ||
            std::none_of(connection.channels.begin(), connection.channels.end(), sends_here))
          continue;
        out.object([&] {
          write_address(out.field("user_provided_name", connection.client_name())
                            .field("user", connection.user),
                        connection);
        });
      }
    });
  }

  void write_state(JsonWriter& out, const QueueRow& row) const {
    const QueueState& state = row.state;
    const queue::QueueCounts& depth = state.depth;
    const Trend trend = call_.history.of(row);
    rates_.depths(out, trend);
    rates_.message_stats(out, trend);
    if (state.losses) rates_.drops(out, call_.history.losses_of(row));
    if (state.losses) write_discarded(out, state.losses->discards.totals);
    if (with_balance_ && !state.stream) {
      out.field("store_id", row.listed.store_id).field("balance_epoch", state.created_at);
      out.object("balance", [&] {
        out.field("entered", state.balance.entered)
            .field("acknowledged", state.balance.acknowledged);
        out.field("dead_lettered", state.balance.dead_lettered)
            .field("discarded", state.balance.discarded);
      });
    }
    write_idle(out, trend);
    out.field("messages_persistent", state.persistent)
        .field("messages_paged_out", depth.on_disk_only());
    out.field("messages_ram", state.messages() - depth.on_disk_only())
        .field("messages_ready_ram", depth.ready - depth.paged);
    out.field("messages_unacknowledged_ram", depth.unacked - depth.offloaded)
        .field("message_bytes", state.bytes());
    out.field("message_bytes_ready", depth.ready_bytes)
        .field("message_bytes_unacknowledged", depth.unacked_bytes);
    out.field("message_bytes_persistent", state.bytes_of(state.persistent));
    out.field("message_bytes_ram", state.bytes() - state.bytes_of(depth.on_disk_only()))
        .field("message_bytes_paged_out", state.bytes_of(depth.on_disk_only()));
    if (state.stream) write_stream(out, *state.stream);
    if (state.keeps_purged) out.field("keeps_purged", true);
    if (depth.dead > 0) out.field("messages_dlx", depth.dead);
    if (depth.waiting > 0) out.field("messages_waiting", depth.waiting);
    if (const auto& selection = state.selection) {
      out.field("messages_delayed", selection->delayed)
          .field("messages_unmatched", selection->unmatched)
          .field("message_groups", selection->groups)
          .field("messages_ungrouped", selection->ungrouped)
          .field("rule_work_exceeded", selection->too_costly);
    }
    out.field("consumers", depth.consumers)
        .field("consumer_capacity", state.consumer_capacity)
        .field("consumer_utilisation", state.consumer_capacity);
    out.field("exclusive_consumer_tag", state.exclusive_tag)
        .field("single_active_consumer_tag", state.active_tag);
    out.field("head_message_timestamp", state.head_timestamp).field("memory", state.memory);
    if (state.head_age_ms) out.field("head_message_age_ms", state.head_age_ms);
    if (const auto owner = owners_.find(row.listed.exclusive_owner); owner != owners_.end()) {
      out.object("owner_pid_details", [&] { write_address(out, *owner->second); });
    }
    if (!one_ && call_.request.path.back() != "detailed") return;
    // Clients with strict types require these Erlang fields.
    out.field("reductions", 0).object("garbage_collection", [&] {
      for (const char* key :
           {"minor_gcs", "fullsweep_after", "min_heap_size", "min_bin_vheap_size", "max_heap_size"})
        out.field(key, 0);
    });
  }

  void write_stream(JsonWriter& out, const StreamState& stream) const {
    out.field("segments", stream.segments)
        .field("first_offset", stream.first_offset)
        .field("next_offset", stream.next_offset)
        .field("offset_lag", stream.greatest_lag());
    out.object("readers", [&] { out.field(call_.node.name, stream.places.size()); });
    if (one_)
      out.objects("positions", stream.positions, [&](const auto& it) {
        out.field("consumer_tag", it.first)
            .field("offset", it.second)
            .field("offset_lag", stream.lag_of(it.second));
      });
  }

  void write_details(JsonWriter& out, const QueueRow& row) const {
    out.objects("consumer_details", consumer_rows(connections_, queues_),
                [&](const auto& one) { write_consumer(out, call_, one); });
    out.field("incoming", kEmptyArray).field("deliveries", kEmptyArray);
    write_settings(out, row.listed.policy, protocol::FieldTable(row.listed.definition.arguments),
                   row.listed.settings);
  }

  Call& call_;
  const bool one_ = call_.parts.contains("name");
  const bool with_stats_ = !call_.asks("disable_stats");
  const bool with_totals_ = call_.asks("enable_queue_totals");
  const bool with_balance_ = one_ || call_.query("columns").find("balance") != std::string::npos;
  const bool explains_ = call_.asks("explain");
  const std::string only_ = call_.query("only");
  const Rates rates_{call_};
  const std::optional<NamePage> page_ =
      only_.empty() ? page_of_names(call_, ObjectKind::kQueue) : std::nullopt;
  const QueueRows queues_ = page_
                                ? QueueRows::named(call_.node, page_->names)
                                : QueueRows(call_.node, {call_.part("vhost"), call_.part("name")});
  std::vector<ConnectionState> connections_;
  std::unordered_map<ConnectionId, const ConnectionState*> owners_;
};

HttpResponse get_queues(Call& call) {
  return QueueAnswer(call).answer();
}

bool queue_exists(Call& call) {
  return !QueueRows(call.node, {call["vhost"], call["name"]}).empty();
}

HttpResponse make_queue(Call& call) {
  QueueDeclaration wanted;
  wanted.name = call["name"];
  wanted.arguments = call.body().table("arguments");
  wanted.durable = call.body().flag("durable");
  wanted.auto_delete = call.body().flag("auto_delete");
  const bool is_new = !queue_exists(call);
  call.client().declare_queue(wanted);
  return created_if(is_new);
}

HttpResponse with_removed_count(std::uint64_t ready_messages) {
  HttpResponse response;
  response.headers["x-message-count"] = std::to_string(ready_messages);
  return response;
}

HttpResponse drop_queue(Call& call) {
  require_found(queue_exists(call));
  DeleteQueue wanted;
  wanted.name = call["name"];
  wanted.if_unused = call.strict_flag_or("if-unused", false);
  wanted.if_empty = call.strict_flag_or("if-empty", false);
  return with_removed_count(call.client().delete_queue(wanted));
}

HttpResponse purge_queue(Call& call) {
  require_found(queue_exists(call));
  return with_removed_count(
      call.client().purge_queue(call["name"], call.strict_flag_or("keep", true)));
}

template <bool paused>
HttpResponse set_queue_paused(Call& call) {
  require_found(queue_exists(call));
  call.client().pause_queue(call["name"], paused);
  return HttpResponse();
}

}  // namespace

Endpoints queue_endpoints() {
  using enum Role;
  return {
      {"GET", "queues/:vhost?/:name?", kManagement, get_queues},
      {"GET", "queues/detailed", kManagement, get_queues},
      {"PUT", "queues/:vhost/:name", kManagement, make_queue},
      {"DELETE", "queues/:vhost/:name", kManagement, drop_queue},
      {"DELETE", "queues/:vhost/:name/contents", kManagement, purge_queue},
      {"PUT", "queues/:vhost/:name/pause", kManagement, set_queue_paused<true>},
      {"PUT", "queues/:vhost/:name/resume", kManagement, set_queue_paused<false>},
      // All queues are on one node, so there is nothing to rebalance.
      {"POST", "rebalance/queues", kAdministrator, [](Call&) { return HttpResponse(); }},
  };
}

}  // namespace leveret::server
