#include "server/core/events/rabbitmq_events.h"

#include <fmt/format.h>

namespace leveret::server {
namespace {

protocol::FieldValue event_field(const LifecycleEvent& event, std::string_view name) {
  return protocol::FieldTable(event.fields).get(name);
}

bool event_flag(const LifecycleEvent& event, std::string_view name) {
  return event_field(event, name).payload == "\1";
}

// Empty: the field is not copied.
std::string_view rabbitmq_header_name(const LifecycleEvent& event, std::string_view field) {
  if (event.name().starts_with("binding.")) {
    if (field == "source") return "source_name";
    if (field == "destination") return "destination_name";
    if (field == "destination_type") return "destination_kind";
  }
  if (field == "client_name") return "user_provided_name";
  const bool is_replaced = field == "connection" || field == "connection_id" ||
                           field == "channel" || field == "owner_id";
  return is_replaced || field.starts_with("password_") || field == "tags_changed" ? "" : field;
}

// RabbitMQ identifies connections and channels by Erlang process ids, which consumers only compare.
std::string event_pid(const std::string& node, std::int64_t connection, std::int64_t channel) {
  return fmt::format("<{}.{}.{}>", node, connection, channel);
}

void add_queue_placement(const LifecycleEvent& event, const std::string& node,
                         protocol::FieldTableBuilder& headers) {
  const auto owner = event_field(event, "owner_id").integer();
  headers.string("owner_pid", owner ? event_pid(node, *owner, 0) : "");
  std::string members;
  protocol::append_array_string(members, node);
  headers.string("leader", node).array("members", members);
}

void add_client_ids(const LifecycleEvent& event, const std::string& node,
                    protocol::FieldTableBuilder& headers) {
  const std::int64_t id = event_field(event, "connection_id").integer().value_or(0);
  const std::int64_t number = event_field(event, "channel").integer().value_or(0);
  const std::string_view name = event_field(event, "connection").payload;
  const auto pid = [&](std::int64_t channel) { return event_pid(node, id, channel); };
  if (event.name().starts_with("connection.")) {
    headers.string("pid", pid(0)).string("name", name);
  } else if (event.name().starts_with("channel.")) {
    headers.string("pid", pid(number)).string("connection", pid(0)).int64("number", number);
    headers.string("name", fmt::format("{} ({})", name, number));
  } else {
    headers.string("channel", pid(number));
  }
}

std::vector<std::string> user_event_keys(const LifecycleEvent& event) {
  std::vector<std::string> keys;
  if (event.kind == LifecycleEvent::Kind::kUserCreated) keys.emplace_back(event.name());
  if (event_flag(event, "password_changed")) keys.emplace_back("user.password.changed");
  if (event_flag(event, "password_cleared")) keys.emplace_back("user.password.cleared");
  if (event_flag(event, "tags_changed")) keys.emplace_back("user.tags.set");
  return keys;
}

}  // namespace

std::vector<std::string> rabbitmq_event_keys(const LifecycleEvent& event) {
  using enum LifecycleEvent::Kind;
  if (event.kind == kUserCreated || event.kind == kUserChanged) return user_event_keys(event);
  if (event.kind == kPolicyCleared && event_flag(event, "operator"))
    return {"policy.cleared", "operator.policy.cleared"};
  if (event.kind != kPermissionSet && event.kind != kPermissionCleared)
    return {std::string(event.name())};
  const bool for_topics = protocol::FieldTable(event.fields).find("exchange").has_value();
  return {fmt::format("{}permission.{}", for_topics ? "topic." : "",
                      event.kind == kPermissionSet ? "created" : "deleted")};
}

std::string rabbitmq_event_headers(const LifecycleEvent& event, const std::string& node,
                                   std::int64_t wall_ms, bool truncated) {
  constexpr std::size_t kShortValueBytes = 1024;
  const protocol::FieldTable fields(event.fields);
  protocol::FieldTableBuilder headers;
  for (const auto& [field, value] : fields) {
    if (truncated && (value.table() || value.payload.size() > kShortValueBytes)) continue;
    const std::string_view name = rabbitmq_header_name(event, field);
    if (!name.empty()) headers.value(name, value);
  }
  if (truncated) headers.boolean("truncated", true);
  if (event.name().starts_with("binding.")) headers.string("source_kind", "exchange");
  using enum LifecycleEvent::Kind;
  if (event.kind == kQueueCreated) add_queue_placement(event, node, headers);
  // Its consumers have been cancelled before, and have events of their own.
  if (event.kind == kChannelClosed) headers.int64("consumer_count", 0);
  if (event.kind == kVhostCreated || event.kind == kVhostUpdated)
    headers.table("cluster_state", protocol::FieldTableBuilder().string(node, "running").bytes());
  std::string_view actor = event.actor;
  if (fields.find("connection_id")) {
    add_client_ids(event, node, headers);
    actor = event_field(event, "user").payload;
  }
  if (!event.name().starts_with("user.authentication."))
    headers.string("user_who_performed_action", actor.empty() ? "rmq-internal" : actor);
  return headers.string("node", node).int64("timestamp_in_ms", wall_ms).take();
}

}  // namespace leveret::server
