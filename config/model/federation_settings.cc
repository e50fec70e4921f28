#include "config/model/federation_settings.h"

#include <stdexcept>
#include <string_view>
#include <utility>

#include "config/model/link_keys.h"
#include "config/model/shovel_settings.h"

namespace leveret::config {
namespace {

using protocol::FieldTable;
using protocol::FieldValue;

constexpr std::string_view kUpstreamPatternKey = "federation-upstream-pattern";
constexpr std::string_view kAllUpstreams = "all";

struct UpstreamSetMember {
  std::string name;
  std::string overrides;  // a field table
};

// Empty text counts as missing, because Terraform and web forms send it for unset fields.
std::optional<std::string> read_upstream_name(LinkKeys& keys, const std::string& key) {
  const auto name = keys.name(key);
  return name == "" ? std::nullopt : name;
}

// Reads the keys that a set may override.
UpstreamSettings read_upstream_options(LinkKeys& keys) {
  UpstreamSettings upstream;
  upstream.exchange = read_upstream_name(keys, "exchange");
  upstream.queue = read_upstream_name(keys, "queue");
  upstream.consumer_tag = read_upstream_name(keys, "consumer-tag");
  upstream.prefetch = static_cast<std::uint16_t>(keys.count("prefetch-count", upstream.prefetch));
  upstream.reconnect_delay = keys.seconds("reconnect-delay", upstream.reconnect_delay);
  upstream.max_hops = static_cast<int>(keys.integer("max-hops", 1, INT16_MAX).value_or(1));
  upstream.expires_ms = keys.integer("expires", 0, kExpiryMaxMs);
  if (upstream.expires_ms == 0) upstream.expires_ms.reset();
  upstream.message_ttl_ms = keys.integer("message-ttl", 0, kExpiryMaxMs);
  upstream.queue_type = keys.choice("queue-type", {"classic", "quorum"});
  upstream.keeps_resources = keys.choice("resource-cleanup-mode", {"default", "never"}) == "never";
  // These keys tune RabbitMQ's implementation of a link. Like a shovel, a link acknowledges after
  // the confirm in every mode.
  keys.ack_mode("ack-mode");
  keys.flag("bind-nowait");
  keys.choice("channel-use-mode", {"multiple", "single"});
  keys.name("ha-policy");
  return upstream;
}

UpstreamSettings read_overridden_upstream(const ParameterDefinition& parameter,
                                          FieldTable overrides) {
  const auto table = FieldTable(parameter.value).get("value").table();
  if (!table) LinkKeys::refuse("value", "an object");
  LinkKeys keys(overrides);
  keys.add_defaults(*table);
  UpstreamSettings upstream = read_upstream_options(keys);
  // A set must not change these two, because they use the rights of the upstream's maker.
  upstream.trust_user_id = keys.flag("trust-user-id");
  upstream.uris = keys.uris("uri");
  check_uri_hosts("uri", upstream.uris);
  keys.finish("a federation upstream");
  return upstream;
}

std::vector<UpstreamSetMember> read_set_members(const ParameterDefinition& set) {
  constexpr const char* kExpected = "a list of objects that each have the key upstream";
  if (set.name == kAllUpstreams)
    throw std::invalid_argument("the upstream set 'all' is built in; choose another name");
  const auto list = FieldTable(set.value).get("value").array();
  if (!list) LinkKeys::refuse("value", kExpected);
  std::vector<UpstreamSetMember> members;
  for (const FieldValue& item : *list) {
    const FieldTable table = item.entries();
    LinkKeys keys(table);
    const auto name = read_upstream_name(keys, "upstream");
    if (!name) LinkKeys::refuse("value", kExpected);
    read_upstream_options(keys);
    keys.finish("a member of an upstream set");
    protocol::FieldTableBuilder overrides;
    overrides.copy_without(table, {"upstream"});
    members.push_back({*name, overrides.take()});
  }
  return members;
}

std::optional<std::string> federation_key(const PolicyDefinition& policy, std::string_view key) {
  const auto text = FieldTable(policy.definition).get(key).string();
  return text ? std::optional(std::string(*text)) : std::nullopt;
}

class UpstreamSelector {
 public:
  UpstreamSelector(const std::string& vhost, const Keyed<ParameterDefinition>& parameters)
      : vhost_(vhost), parameters_(parameters) {}

  void add(const UpstreamSetMember& member, const ParameterDefinition* set = nullptr) {
    try {
      const ParameterDefinition& parameter = find(ParameterDefinition::kUpstream, member.name);
      SelectedUpstream upstream{parameter, member.overrides, std::nullopt,
                                read_overridden_upstream(parameter, FieldTable(member.overrides))};
      if (set != nullptr && !member.overrides.empty()) upstream.set = *set;
      selection_.upstreams.push_back(std::move(upstream));
    } catch (const std::invalid_argument&) {
      selection_.missing.push_back("upstream '" + member.name + "'");
    }
  }

  void add_set(const std::string& name) {
    if (name == kAllUpstreams) return add_matching("");
    try {
      const ParameterDefinition& set = find(ParameterDefinition::kUpstreamSet, name);
      for (const UpstreamSetMember& member : read_set_members(set)) add(member, &set);
    } catch (const std::invalid_argument&) {
      selection_.missing.push_back("upstream set '" + name + "'");
    }
  }

  void add_matching(const std::string& text) {
    std::string error;
    const Pattern pattern = Pattern::compile(text, &error).value_or(Pattern());
    for (const auto* it : parameters_.starting_with({vhost_, ParameterDefinition::kUpstream}, 2)) {
      if (text.empty() || pattern.matches(it->name)) add({it->name, ""});
    }
  }

  UpstreamSelection take() { return std::move(selection_); }

 private:
  const ParameterDefinition& find(const char* component, const std::string& name) const {
    const ParameterDefinition* parameter = parameters_.get({vhost_, component, name});
    if (parameter == nullptr) throw std::invalid_argument("not found");
    return *parameter;
  }

  const std::string& vhost_;
  const Keyed<ParameterDefinition>& parameters_;
  UpstreamSelection selection_;
};

}  // namespace

UpstreamSettings read_upstream(const ParameterDefinition& parameter) {
  return read_overridden_upstream(parameter, {});
}

void validate_link_parameter(const ParameterDefinition& parameter) {
  if (parameter.component == ParameterDefinition::kShovel) read_shovel(parameter);
  if (parameter.component == ParameterDefinition::kUpstream) read_upstream(parameter);
  if (parameter.component == ParameterDefinition::kUpstreamSet) read_set_members(parameter);
}

bool federates(const PolicyDefinition& policy) {
  return federation_key(policy, ParameterDefinition::kUpstream) ||
         federation_key(policy, ParameterDefinition::kUpstreamSet) ||
         federation_key(policy, kUpstreamPatternKey);
}

const PolicyDefinition* federating_policy(const AppliedPolicies& policies) {
  for (const auto& policy : policies) {
    if (federates(*policy)) return policy.get();
  }
  return nullptr;
}

UpstreamSelection select_upstreams(const PolicyDefinition& policy,
                                   const Keyed<ParameterDefinition>& parameters) {
  UpstreamSelector selector(policy.vhost, parameters);
  if (const auto name = federation_key(policy, ParameterDefinition::kUpstream)) {
    selector.add({*name, ""});
  } else if (const auto set = federation_key(policy, ParameterDefinition::kUpstreamSet)) {
    selector.add_set(*set);
  } else if (const auto pattern = federation_key(policy, kUpstreamPatternKey)) {
    selector.add_matching(*pattern);
  }
  return selector.take();
}

}  // namespace leveret::config
