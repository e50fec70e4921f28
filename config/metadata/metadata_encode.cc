#include "config/metadata/metadata_encode.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <limits>
#include <utility>

#include "config/model/vhost_limits.h"
#include "protocol/base/words.h"
#include "protocol/field_table.h"

namespace leveret::config {
namespace {

constexpr std::string_view kOrigins[] = {"yaml", "client"};
constexpr std::string_view kApplyTo[] = {"all",           "queues", "exchanges", "classic_queues",
                                         "quorum_queues", "streams"};
constexpr std::string_view kDestinationKinds[] = {"queue", "exchange"};

template <typename Enum, std::size_t size>
std::string name_of(const std::string_view (&names)[size], Enum value) {
  return std::string(names[static_cast<std::size_t>(value)]);
}

// Tags as netstrings ("5:admin"), which any bytes may be in.
std::string join(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += std::to_string(item.size()) + ":" + item;
  return text;
}

bool split(std::string_view text, std::vector<std::string>* items) {
  while (!text.empty()) {
    std::size_t size = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
    if (error != std::errc{} || end == text.data() + text.size() || *end != ':') return false;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()) + 1);
    if (text.size() < size) return false;
    items->emplace_back(text.substr(0, size));
    text.remove_prefix(size);
  }
  return true;
}

// Takes the columns of a row one by one. Once one does not fit, ok() stays false.
class Columns {
 public:
  explicit Columns(const Row& row) : row_(row) {}

  Columns& text(std::string* to) {
    return take<std::string>([&](const auto& v) { *to = v; });
  }
  Columns& bytes(std::string* to) {
    return take<Blob>([&](const Blob& blob) { *to = blob.bytes; });
  }
  Columns& tags(std::vector<std::string>* to) {
    return take<std::string>([&](const auto& v) { ok_ = split(v, to); });
  }
  Columns& flag(bool* to) {
    return take<std::int64_t>([&](std::int64_t v) {
      *to = v != 0;
      ok_ = v == 0 || v == 1;
    });
  }
  template <typename Integer>
  Columns& number(Integer* to) {
    return take<std::int64_t>([&](std::int64_t v) {
      *to = static_cast<Integer>(v);
      ok_ = std::in_range<Integer>(v);
    });
  }
  template <typename Enum, std::size_t size>
  Columns& name(const std::string_view (&names)[size], Enum* to) {
    return take<std::string>([&](const auto& v) {
      const auto at = std::find(std::begin(names), std::end(names), v);
      ok_ = at != std::end(names);
      if (ok_) *to = static_cast<Enum>(at - std::begin(names));
    });
  }
  // True: every column fitted, and none is left.
  bool ok() const { return ok_ && next_ == row_.size(); }

 private:
  template <typename T, typename Use>
  Columns& take(Use use) {
    const T* value = next_ < row_.size() ? std::get_if<T>(&row_[next_]) : nullptr;
    ++next_;
    if (value == nullptr) {
      ok_ = false;
    } else if (ok_) {
      use(*value);
    }
    return *this;
  }

  const Row& row_;
  std::size_t next_ = 0;
  bool ok_ = true;
};

Value number(std::int64_t value) {
  return value;
}

Change policy_change(Kind kind, const PolicyDefinition& policy, Origin origin) {
  return {kind,
          false,
          {policy.vhost, policy.name, policy.pattern, name_of(kApplyTo, policy.apply_to),
           number(policy.priority), Blob{policy.definition}, number(policy.merge),
           name_of(kOrigins, origin)}};
}

// A limit without a column is a further tag, such as "leveret-max-bytes=1000". A new column would
// need a new format version, which the older nodes of a cluster refuse during an upgrade.
std::string limit_tag_prefix(const VhostLimitKey& key) {
  return std::string("leveret-") + key.api_name + "=";
}

std::vector<std::string> tags_with_limits(const VhostDefinition& vhost) {
  std::vector<std::string> tags = vhost.tags;
  for (const VhostLimitKey& key : kVhostLimitKeys) {
    const std::int64_t limit = vhost.limits.*key.member;
    if (!key.has_column && limit != -1)
      tags.push_back(limit_tag_prefix(key) + std::to_string(limit));
  }
  return tags;
}

void take_limits_from_tags(VhostDefinition* vhost) {
  for (const VhostLimitKey& key : kVhostLimitKeys) {
    const std::string prefix = limit_tag_prefix(key);
    std::erase_if(vhost->tags, [&](std::string_view tag) {
      if (key.has_column || !tag.starts_with(prefix)) return false;
      const auto limit = whole_number<std::int64_t>(tag.substr(prefix.size()));
      if (limit) vhost->limits.*key.member = *limit;
      return limit.has_value();
    });
  }
}

bool read(const Row& row, Stored<VhostDefinition>* to) {
  VhostDefinition& vhost = to->definition;
  const bool ok = Columns(row)
                      .text(&vhost.name)
                      .text(&vhost.description)
                      .tags(&vhost.tags)
                      .number(&vhost.limits.max_connections)
                      .number(&vhost.limits.max_queues)
                      .name(kOrigins, &to->origin)
                      .ok();
  take_limits_from_tags(&vhost);
  return ok;
}

bool read(const Row& row, Stored<UserDefinition>* to) {
  UserDefinition& user = to->definition;
  return Columns(row)
      .text(&user.name)
      .text(&user.password_hash)
      .text(&user.hashing_algorithm)
      .tags(&user.tags)
      .number(&user.limits.max_connections)
      .number(&user.limits.max_channels)
      .name(kOrigins, &to->origin)
      .ok();
}

bool read(const Row& row, Stored<PermissionDefinition>* to) {
  PermissionDefinition& permission = to->definition;
  return Columns(row)
      .text(&permission.user)
      .text(&permission.vhost)
      .text(&permission.configure)
      .text(&permission.write)
      .text(&permission.read)
      .name(kOrigins, &to->origin)
      .ok();
}

bool read(const Row& row, Stored<TopicPermissionDefinition>* to) {
  TopicPermissionDefinition& permission = to->definition;
  return Columns(row)
      .text(&permission.user)
      .text(&permission.vhost)
      .text(&permission.exchange)
      .text(&permission.write)
      .text(&permission.read)
      .name(kOrigins, &to->origin)
      .ok();
}

bool read(const Row& row, Stored<ExchangeDefinition>* to) {
  ExchangeDefinition& exchange = to->definition;
  return Columns(row)
      .text(&exchange.vhost)
      .text(&exchange.name)
      .text(&exchange.type)
      .flag(&exchange.auto_delete)
      .flag(&exchange.internal)
      .bytes(&exchange.arguments)
      .name(kOrigins, &to->origin)
      .ok();
}

// The flags are a last entry behind the queue's arguments. A new column would need a new format
// version, which the older nodes of a cluster refuse during an upgrade.
std::string queue_flags_entry(unsigned bits) {
  return protocol::FieldTableBuilder()
      .int32("leveret-flags", static_cast<std::int32_t>(bits))
      .take();
}
constexpr unsigned kQueueIsPaused = 1;
constexpr unsigned kQueueKnowsRedelivery = 2;
// The higher bits count the entries before the flags that hold previous arguments.
constexpr unsigned kPreviousArgumentsShift = 2;
constexpr std::string_view kPreviousArgumentsKey = "leveret-previous-arguments";

std::string previous_arguments_entry(const std::string& arguments) {
  return protocol::FieldTableBuilder().table(kPreviousArgumentsKey, arguments).take();
}

std::vector<std::string> take_previous_arguments(std::string* arguments, std::size_t count) {
  if (count == 0) return {};
  std::vector<std::string> all;
  for (const auto& [key, value] : protocol::FieldTable(*arguments)) {
    if (key == kPreviousArgumentsKey) all.emplace_back(value.payload);
  }
  std::vector<std::string> previous;
  for (; previous.size() < count && !all.empty(); all.pop_back()) {
    const std::string entry = previous_arguments_entry(all.back());
    if (!arguments->ends_with(entry)) break;
    arguments->resize(arguments->size() - entry.size());
    previous.insert(previous.begin(), all.back());
  }
  return previous;
}

QueueFlags take_queue_flags(std::string* arguments) {
  // The entry ends with its value, whose last byte has the flags.
  const std::size_t size = queue_flags_entry(0).size();
  if (arguments->size() < size) return {};
  const std::size_t begin = arguments->size() - size;
  const unsigned bits = static_cast<unsigned char>(arguments->back());
  if (!arguments->ends_with(queue_flags_entry(bits))) return {};
  arguments->resize(begin);
  return {(bits & kQueueIsPaused) != 0, (bits & kQueueKnowsRedelivery) != 0,
          take_previous_arguments(arguments, bits >> kPreviousArgumentsShift)};
}

bool read(const Row& row, StoredQueue* to) {
  QueueDefinition& queue = to->definition;
  const bool ok = Columns(row)
                      .text(&queue.vhost)
                      .text(&queue.name)
                      .flag(&queue.auto_delete)
                      .bytes(&queue.arguments)
                      .number(&to->store_id)
                      .name(kOrigins, &to->origin)
                      .ok();
  to->flags = take_queue_flags(&queue.arguments);
  return ok;
}

bool read(const Row& row, Stored<BindingDefinition>* to) {
  BindingDefinition& binding = to->definition;
  return Columns(row)
      .text(&binding.vhost)
      .text(&binding.source)
      .name(kDestinationKinds, &binding.destination_kind)
      .text(&binding.destination)
      .text(&binding.routing_key)
      .bytes(&binding.arguments)
      .number(&binding.ordinal)
      .number(&binding.expires_at_ms)
      .name(kOrigins, &to->origin)
      .ok();
}

bool read(const Row& row, Stored<PolicyDefinition>* to) {
  PolicyDefinition& policy = to->definition;
  return Columns(row)
      .text(&policy.vhost)
      .text(&policy.name)
      .text(&policy.pattern)
      .name(kApplyTo, &policy.apply_to)
      .number(&policy.priority)
      .bytes(&policy.definition)
      .flag(&policy.merge)
      .name(kOrigins, &to->origin)
      .ok();
}

bool read(const Row& row, Stored<ParameterDefinition>* to) {
  ParameterDefinition& parameter = to->definition;
  return Columns(row)
      .text(&parameter.vhost)
      .text(&parameter.component)
      .text(&parameter.name)
      .bytes(&parameter.value)
      .name(kOrigins, &to->origin)
      .ok();
}

template <typename Item, typename Use>
void decode_rows(const RowSource& rows, Kind kind, std::vector<std::string>* problems, Use use) {
  const Table& table = table_of(kind);
  std::size_t unknown = 0;
  rows(table.name, [&](const Row& row, std::uint32_t) {
    Item item;
    if (read(row, &item)) {
      use(std::move(item));
    } else {
      ++unknown;
    }
  });
  if (unknown == 0) return;
  problems->push_back(std::to_string(unknown) + " rows of table " + table.name +
                      " are invalid and were skipped");
}

template <typename Item>
void decode_table(const RowSource& rows, Kind kind, std::vector<Item>* items,
                  std::vector<std::string>* problems) {
  decode_rows<Item>(rows, kind, problems,
                    [items](Item item) { items->push_back(std::move(item)); });
}

}  // namespace

Change put_vhost(const VhostDefinition& vhost, Origin origin) {
  return {Kind::kVhost,
          false,
          {vhost.name, vhost.description, join(tags_with_limits(vhost)),
           vhost.limits.max_connections, vhost.limits.max_queues, name_of(kOrigins, origin)}};
}

Change put_user(const UserDefinition& user, Origin origin) {
  return {Kind::kUser,
          false,
          {user.name, user.password_hash, user.hashing_algorithm, join(user.tags),
           user.limits.max_connections, user.limits.max_channels, name_of(kOrigins, origin)}};
}

Change put_permission(const PermissionDefinition& permission, Origin origin) {
  return {Kind::kPermission,
          false,
          {permission.user, permission.vhost, permission.configure, permission.write,
           permission.read, name_of(kOrigins, origin)}};
}

Change put_topic_permission(const TopicPermissionDefinition& permission, Origin origin) {
  return {Kind::kTopicPermission,
          false,
          {permission.user, permission.vhost, permission.exchange, permission.write,
           permission.read, name_of(kOrigins, origin)}};
}

Change put_exchange(const ExchangeDefinition& exchange, Origin origin) {
  return {Kind::kExchange,
          false,
          {exchange.vhost, exchange.name, exchange.type, number(exchange.auto_delete),
           number(exchange.internal), Blob{exchange.arguments}, name_of(kOrigins, origin)}};
}

Change put_queue(const QueueDefinition& queue, std::uint64_t store_id, Origin origin,
                 QueueFlags flags) {
  const unsigned bits =
      (flags.paused ? kQueueIsPaused : 0) |
      (flags.knows_redelivery_arguments ? kQueueKnowsRedelivery : 0) |
      static_cast<unsigned>(flags.previous_arguments.size() << kPreviousArgumentsShift);
  std::string arguments = queue.arguments;
  for (const std::string& previous : flags.previous_arguments)
    arguments += previous_arguments_entry(previous);
  if (bits != 0) arguments += queue_flags_entry(bits);
  return {Kind::kQueue,
          false,
          {queue.vhost, queue.name, number(queue.auto_delete), Blob{arguments},
           static_cast<std::int64_t>(store_id), name_of(kOrigins, origin)}};
}

Change put_binding(const BindingDefinition& binding, Origin origin) {
  return {Kind::kBinding,
          false,
          {binding.vhost, binding.source, name_of(kDestinationKinds, binding.destination_kind),
           binding.destination, binding.routing_key, Blob{binding.arguments}, binding.ordinal,
           binding.expires_at_ms, name_of(kOrigins, origin)}};
}

Change put_policy(const PolicyDefinition& policy, Origin origin) {
  return policy_change(Kind::kPolicy, policy, origin);
}

Change put_operator_policy(const PolicyDefinition& policy, Origin origin) {
  return policy_change(Kind::kOperatorPolicy, policy, origin);
}

Change put_parameter(const ParameterDefinition& parameter, Origin origin) {
  return {Kind::kParameter,
          false,
          {parameter.vhost, parameter.component, parameter.name, Blob{parameter.value},
           name_of(kOrigins, origin)}};
}

std::int64_t store_id_of(const Row& queue) {
  constexpr std::size_t kColumn = 4;
  const auto* id = queue.size() > kColumn ? std::get_if<std::int64_t>(&queue[kColumn]) : nullptr;
  return id == nullptr ? 0 : *id;
}

Change removal(Change put) {
  put.remove = true;
  return put;
}

StoredDefinitions decode(const RowSource& rows, std::vector<std::string>* problems) {
  StoredDefinitions all;
  decode_table(rows, Kind::kVhost, &all.vhosts, problems);
  decode_table(rows, Kind::kUser, &all.users, problems);
  decode_table(rows, Kind::kPermission, &all.permissions, problems);
  decode_table(rows, Kind::kTopicPermission, &all.topic_permissions, problems);
  decode_table(rows, Kind::kExchange, &all.exchanges, problems);
  decode_table(rows, Kind::kQueue, &all.queues, problems);
  decode_rows<Stored<BindingDefinition>>(rows, Kind::kBinding, problems, [&all](const auto& it) {
    if (it.origin == Origin::kConfiguration) ++all.configured_bindings;
  });
  decode_table(rows, Kind::kPolicy, &all.policies, problems);
  decode_table(rows, Kind::kOperatorPolicy, &all.operator_policies, problems);
  decode_table(rows, Kind::kParameter, &all.parameters, problems);
  return all;
}

void decode_bindings(const RowSource& rows, const BindingVisitor& visit) {
  std::vector<std::string> reported;
  decode_rows<Stored<BindingDefinition>>(rows, Kind::kBinding, &reported, visit);
}

}  // namespace leveret::config
