#include "server/tools/ctl/migrate/queue_facts.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/base/words.h"

namespace leveret::ctl::migration {

std::string QueueName::shown(std::string_view kind) const {
  return fmt::format("{} '{}' in vhost '{}'", kind, name, vhost);
}

QueueFacts::QueueFacts(JsonFields row)
    : row_(std::move(row)), id_{row_.text("vhost"), row_.name("name")} {}

bool QueueFacts::is_temporary() const {
  return is_exclusive() || row_.flag("auto_delete") || row_.flag("holds_discards") ||
         id_.name.starts_with("amq.");
}

bool QueueFacts::is_down() const {
  if (lacks_majority_) return true;
  const std::size_t members = row_.words("members").size();
  if (members > 0 && row_.has("online") && 2 * row_.words("online").size() <= members) return true;
  return has_word(std::array{"down", "crashed", "stopped", "minority"}, row_.text_or("state"));
}

void QueueFacts::apply_node_states(const ClusterNodes& nodes) {
  stopped_nodes_ = nodes.stopped;
  if (nodes.stopped.empty() || type() == "classic") return;
  const auto members = row_.words("members");
  const auto stopped = std::ranges::count_if(
      members, [&nodes](const std::string& node) { return has_word(nodes.stopped, node); });
  lacks_majority_ = stopped > 0 && 2 * stopped >= std::ssize(members);
  // Every stream also needs RabbitMQ's stream coordinator, which has a member on each node.
  if (is_stream() || members.empty())
    lacks_majority_ |= nodes.stopped.size() >= nodes.running.size();
}

std::string QueueFacts::describe_down() const {
  return fmt::format(
      "The {} is down in RabbitMQ. Start {}.", shown(),
      stopped_nodes_.empty() ? "its nodes" : fmt::to_string(fmt::join(stopped_nodes_, ", ")));
}

std::int64_t QueueFacts::figure(std::string_view column) const {
  return row_.get(column).integer().value_or(0);
}

std::optional<std::int64_t> QueueFacts::limit(const std::string& key) const {
  const auto number = [](const JsonFields& table, const std::string& name) {
    return table.get(name).integer().value_or(-1);
  };
  const std::int64_t argument = number(row_.object("arguments"), "x-" + key);
  const std::int64_t policy = number(row_.object("effective_policy_definition"), key);
  if (argument < 0 && policy < 0) return std::nullopt;
  return argument < 0 || policy < 0 ? std::max(argument, policy) : std::min(argument, policy);
}

bool QueueFacts::sets(const std::string& key) const {
  return row_.object("arguments").has("x-" + key) ||
         row_.object("effective_policy_definition").has(key);
}

std::int64_t QueueFacts::sum(std::string_view column,
                             std::initializer_list<std::string_view> keys) const {
  std::int64_t total = 0;
  for (const std::string_view key : keys) total += row_.get(column).entries().integer_or(key, 0);
  return total;
}

std::optional<std::string> QueueFacts::text(const std::string& key) const {
  auto value = row_.get("arguments").entries().get("x-" + key).string();
  if (!value) value = row_.get("effective_policy_definition").entries().get(key).string();
  return value ? std::optional<std::string>(*value) : std::nullopt;
}

bool QueueFacts::is_stricter_than(const QueueFacts& other, const std::string& key) const {
  return other.shows_policy() &&
         limit(key).value_or(INT64_MAX) < other.limit(key).value_or(INT64_MAX);
}

}  // namespace leveret::ctl::migration
