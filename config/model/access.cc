#include "config/model/access.h"

#include <atomic>
#include <set>
#include <utility>

#include "config/model/password.h"
#include "protocol/base/assert.h"

namespace leveret::config {

namespace {

std::atomic<std::uint64_t> last_version{0};

Pattern compile_or_nothing(const std::string& pattern) {
  std::string error;
  return Pattern::compile(pattern, &error).value_or(Pattern());
}

constexpr std::string_view kClientIdVariable = "{client_id}";

std::string replace_variable(std::string pattern, std::string_view variable,
                             const std::string& value) {
  std::size_t at = 0;
  while ((at = pattern.find(variable, at)) != std::string::npos) {
    pattern.replace(at, variable.size(), value);
    at += value.size();
  }
  return pattern;
}

}  // namespace

// RabbitMQ inserts the bare name. Quoting it keeps a user named "a.b" out of the topics of "axb".
std::string expand_names(std::string pattern, const PermissionDefinition& permission) {
  pattern = replace_variable(std::move(pattern), "{username}", Pattern::quote(permission.user));
  return replace_variable(std::move(pattern), "{vhost}", Pattern::quote(permission.vhost));
}

Rights::Rights() : version_(last_version.fetch_add(1, std::memory_order_relaxed) + 1) {}

VhostAccess::VhostAccess(const PermissionDefinition& permission,
                         const std::vector<TopicPermissionDefinition>& topic_permissions)
    : configure_(compile_or_nothing(permission.configure)),
      write_(compile_or_nothing(permission.write)),
      read_(compile_or_nothing(permission.read)) {
  for (const TopicPermissionDefinition& topic : topic_permissions) {
    if (topic.user != permission.user || topic.vhost != permission.vhost) continue;
    TopicPermissionDefinition expanded = topic;
    expanded.write = expand_names(topic.write, permission);
    expanded.read = expand_names(topic.read, permission);
    topics_.try_emplace(topic.exchange, TopicPatterns{compile_or_nothing(expanded.write),
                                                      compile_or_nothing(expanded.read)});
    if ((expanded.write + expanded.read).find(kClientIdVariable) != std::string::npos)
      per_client_.push_back(std::move(expanded));
  }
}

std::shared_ptr<const Rights> VhostAccess::for_client(std::string_view client_id) const {
  if (per_client_.empty()) return nullptr;
  // The copy has the version of this object. That is safe, because a connection never has both.
  auto copy = std::make_shared<VhostAccess>(*this);
  copy->per_client_ = std::vector<TopicPermissionDefinition>();
  const auto compile = [id = Pattern::quote(client_id)](const std::string& pattern) {
    return compile_or_nothing(replace_variable(pattern, kClientIdVariable, id));
  };
  // A read pattern is applied to binding keys, in which such an id would stand for all clients.
  const bool has_wildcard = client_id.find_first_of("*+#") != std::string_view::npos;
  for (const TopicPermissionDefinition& topic : per_client_) {
    const bool is_unsafe = has_wildcard && topic.read.find(kClientIdVariable) != std::string::npos;
    copy->topics_[topic.exchange] = {compile(topic.write),
                                     is_unsafe ? Pattern() : compile(topic.read)};
  }
  return copy;
}

bool VhostAccess::allows(Access access, std::string_view name) const {
  const std::string_view checked = name.empty() ? std::string_view("amq.default") : name;
  switch (access) {
    case Access::kConfigure:
      return configure_.matches(checked);
    case Access::kWrite:
      return write_.matches(checked);
    case Access::kRead:
      return read_.matches(checked);
  }
  return false;
}

bool VhostAccess::allows_topic(Access access, std::string_view exchange,
                               std::string_view routing_key) const {
  LEVERET_ASSERT(access != Access::kConfigure);
  const auto found = topics_.find(exchange);
  if (found == topics_.end()) return true;
  const TopicPatterns& patterns = found->second;
  return (access == Access::kWrite ? patterns.write : patterns.read).matches(routing_key);
}

bool VhostAccess::has_topic_permissions() const {
  return !topics_.empty();
}

AccessTable::AccessTable(const Catalog& catalog, const AccessTable* before) {
  if (before != nullptr) *this = *before;
  const Catalog old = std::exchange(catalog_, catalog);
  each_difference(old.users, catalog.users,
                  [this](const CatalogKey&, const UserDefinition* was, const UserDefinition* is) {
                    if (was != nullptr && was->hashing_algorithm == kPbkdf2) --slow_hashes_;
                    if (is != nullptr && is->hashing_algorithm == kPbkdf2) ++slow_hashes_;
                  });
  std::set<CatalogKey> changed;
  const auto note = [&changed](CatalogKey key, const void*, const void*) {
    key[2].clear();
    changed.insert(std::move(key));
  };
  each_difference(old.permissions, catalog.permissions, note);
  each_difference(old.topic_permissions, catalog.topic_permissions, note);
  for (const CatalogKey& key : changed) {
    const PermissionDefinition* permission = catalog.permissions.get(key);
    if (permission == nullptr) {
      access_.remove(key);
      continue;
    }
    std::vector<TopicPermissionDefinition> topics;
    for (const auto* topic : catalog.topic_permissions.starting_with(key, 2))
      topics.push_back(*topic);
    access_.set(key, std::make_shared<const VhostAccess>(*permission, topics));
  }
}

const UserDefinition* AccessTable::find_user(std::string_view name) const {
  return catalog_.users.get({std::string(name)});
}

std::shared_ptr<const VhostAccess> AccessTable::find(std::string_view user,
                                                     std::string_view vhost) const {
  const auto* access = access_.get({std::string(vhost), std::string(user)});
  return access == nullptr || find_user(user) == nullptr ? nullptr : *access;
}

}  // namespace leveret::config
