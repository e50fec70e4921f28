#include "config/yaml/definition_warnings.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "config/model/exchange_rules.h"
#include "config/model/federation_settings.h"
#include "config/model/pattern.h"
#include "config/model/router_binding.h"
#include "config/model/setting_table.h"
#include "config/rule/warnings.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

constexpr auto kKnownUserTags = std::to_array<std::string_view>(
    {"administrator", "monitoring", "policymaker", "management", "impersonator"});
constexpr std::string_view kMatchArgument = "x-match";
constexpr auto kKnownBindingArguments =
    std::to_array<std::string_view>({kRuleArgument, kRulePriorityArgument, kMatchArgument});

// The value of a key of a definition, in any spelling.
std::optional<YamlValue> field_of_item(const YamlValue& item, std::string_view key) {
  for (auto& [name, value] : item.entries()) {
    if (same_spelling(name, key)) return std::move(value);
  }
  return std::nullopt;
}

// Text from the environment may be a secret, so a notice does not repeat it.
std::string quoted_unless_secret(const std::string& text, const YamlValue& source) {
  return source.node().secret ? "(from the environment)" : "'" + text + "'";
}

bool may_use_management_api(const UserDefinition& user) {
  return !user.password_hash.empty() &&
         std::any_of(user.tags.begin(), user.tags.end(), [](const std::string& tag) {
           return tag != "impersonator" && has_word(kKnownUserTags, tag);
         });
}

// The three functions below say why a binding argument has no effect, and what to do. They return
// an empty text if it has one.

std::string router_argument_problem(const std::string& name, protocol::FieldTable arguments) {
  if (name == kRuleArgument || name == kRulePriorityArgument) return "";
  const std::string_view nearest = nearest_name(name, kKnownBindingArguments);
  std::string problem = "has no effect on an x-router exchange";
  if (!arguments.find(kRuleArgument)) problem += ", so this binding matches by routing key alone";
  if (nearest.empty() || nearest == kMatchArgument)
    return problem + "; write the condition in x-rule, or remove the argument";
  return problem + "; did you mean " + std::string(nearest) + "?";
}

std::string headers_argument_problem(const std::string& name, protocol::FieldTable arguments) {
  if (name == kMatchArgument) return "";
  const std::string_view match = arguments.string_or(kMatchArgument);
  // A header may have any name, so only the value shows that x-match was meant.
  if (match.empty() && nearest_name(name, kKnownBindingArguments) == kMatchArgument &&
      has_word(std::array{"all", "any", "all-with-x", "any-with-x"}, arguments.string_or(name))) {
    return "does not set how headers are matched; did you mean x-match?";
  }
  if (!name.starts_with("x-") || match.ends_with("-with-x")) return "";
  return "has no effect, because a headers exchange ignores names that begin with x-; to compare "
         "this header, set x-match to all-with-x or any-with-x";
}

std::string ignored_argument_problem(const std::string& name, std::string_view type,
                                     bool is_exported) {
  const std::string_view nearest = nearest_name(name, kKnownBindingArguments);
  // Plugins of RabbitMQ keep their own data in binding arguments.
  if (nearest.empty() && is_exported) return "";
  const std::string problem = "has no effect on an exchange of type " + std::string(type) + "; ";
  if (nearest.empty())
    return problem + (takes_extra_rules(type)
                          ? "to filter messages, use x-rule"
                          : "to filter messages, use the type headers or x-router");
  if (nearest == kRuleArgument && takes_extra_rules(type)) return problem + "did you mean x-rule?";
  return problem + std::string(nearest) + " needs an exchange of type " +
         (nearest == kMatchArgument ? "headers" : "x-router");
}

class DefinitionWarnings {
 public:
  DefinitionWarnings(const DefinitionSources& sources, Configuration* configuration)
      : sources_(sources), configuration_(*configuration), all_(configuration->definitions) {
    for (const VhostDefinition& vhost : all_.vhosts) {
      for (const PredeclaredExchange& exchange : kPredeclaredExchanges)
        routing_types_[vhost.name][exchange.name] = exchange.type;
    }
    routing_types_[configuration->settings.event_exchange.vhost][kEventExchange] = "topic";
    for (const ExchangeDefinition& exchange : all_.exchanges) {
      routing_types_[exchange.vhost][exchange.name] =
          routing_type_name(exchange.type, protocol::FieldTable(exchange.arguments));
    }
  }

  void check_users(const YamlValue& section) {
    const AuthSettings& auth = configuration_.settings.auth;
    const std::vector<AuthBackend>& backends = auth.methods.backends;
    if (std::find(backends.begin(), backends.end(), AuthBackend::kInternal) == backends.end())
      return;
    // The other back ends can grant a tag to users that the file does not have.
    if (configuration_.settings.management.enabled && !auth.oauth2 && !auth.http && !auth.ldap &&
        std::none_of(all_.users.begin(), all_.users.end(), may_use_management_api)) {
      warn(section,
           "none of these users can log in to the management UI or the HTTP API; give a user a "
           "password and `tags: [administrator]`, unless you create one with leveretctl");
    }
    std::set<std::string_view> permitted;
    for (const PermissionDefinition& permission : all_.permissions)
      permitted.insert(permission.user);
    for (std::size_t i = 0; i < sources_.users.size(); ++i) {
      const UserDefinition& user = all_.users[i];
      const YamlValue& item = sources_.users[i];
      check_tags(user, item);
      // A user for monitoring reads statistics, which needs no permissions.
      if (permitted.contains(user.name) || has_word(user.tags, "monitoring")) continue;
      warn(item, "user " + quoted_unless_secret(user.name, *field_of_item(item, "name")) +
                     " has no permissions and cannot connect to any vhost; add an entry to "
                     "`permissions`, unless you grant them at run time");
    }
  }

  void check_logins(const YamlFields& top) {
    const Settings& settings = configuration_.settings;
    const auto management = top.find("management");
    if (management && settings.management.enabled && !settings.management.basic_auth &&
        !settings.auth.oauth2) {
      warn(*management,
           "nobody can log in, because basic_auth is false and there is no auth.oauth2");
    }
    const auto auth = top.find("auth");
    const auto is_secure = [](const Listener& listener) { return listener.tls; };
    if (auth && settings.auth.methods.mechanisms == std::vector<std::string_view>{"EXTERNAL"} &&
        std::none_of(settings.listeners.begin(), settings.listeners.end(), is_secure)) {
      warn(*auth, "no AMQP client can log in, because EXTERNAL needs a listener with tls: true");
    }
    const auto amqp10 = top.find("amqp10");
    if (amqp10 && !configuration_.from_rabbitmq_conf && settings.amqp10.anonymous.allowed &&
        !settings.amqp10.anonymous_is_local &&
        !has_word(settings.auth.methods.mechanisms, "ANONYMOUS")) {
      warn(*amqp10, "anonymous has no effect, because auth.mechanisms does not list ANONYMOUS");
    }
    // An empty list is a decision. A list of other names often forgets the default.
    const auto local = top.find("loopback_users");
    const auto is_guest = [](const UserDefinition& user) { return user.name == "guest"; };
    if (local && !settings.loopback_users.empty() && !has_word(settings.loopback_users, "guest") &&
        std::any_of(all_.users.begin(), all_.users.end(), is_guest)) {
      warn(*local, "guest can log in from other hosts, because this list does not have it; add it");
    }
  }

  // A topic permission for the wrong exchange leaves the intended one unrestricted.
  void check_topic_permissions(const YamlValue& section) {
    std::set<std::pair<Name, Name>> reported;
    for (const TopicPermissionDefinition& permission : all_.topic_permissions) {
      const Name name = permission.exchange;
      if (routing_types_[permission.vhost].contains(name)) continue;
      // A client may declare the exchange, so only a likely typo is reported.
      constexpr std::size_t kSearchesMax = 20;
      if (reported.size() == kSearchesMax) return;
      if (!reported.emplace(permission.vhost, name).second) continue;
      if (const Name nearest = nearest_exchange(permission.vhost, name); !nearest.empty()) {
        warn(section,
             "an entry names an exchange that is not declared, and so does not restrict "
             "the exchange '" +
                 std::string(nearest) + "'; check its spelling");
      }
    }
  }

  void check_policy_reach(const std::vector<PolicyDefinition>& policies,
                          const std::vector<YamlValue>& items) {
    for (std::size_t i = 0; i < items.size(); ++i) {
      const std::string warning = classic_queue_warning(policies[i]);
      // In an export from RabbitMQ, the policy means what it meant there.
      if (warning.empty() || items[i].node().foreign) continue;
      if (may_match_classic_queues(policies[i])) warn(items[i], warning);
    }
  }

  void check_upstream_references() {
    Keyed<ParameterDefinition> parameters;
    for (const ParameterDefinition& parameter : all_.parameters) parameters.put(parameter);
    for (std::size_t i = 0; i < sources_.policies.size(); ++i) {
      const PolicyDefinition& policy = all_.policies[i];
      const UpstreamSelection selection = select_upstreams(policy, parameters);
      for (const std::string& missing : selection.missing) {
        warn(sources_.policies[i],
             "federation " + missing + " is not declared in vhost '" + policy.vhost +
                 "', so it gets no link; add it to the file, unless you set it at run time");
      }
    }
  }

  void check_exchange_references() {
    for (std::size_t i = 0; i < sources_.policies.size(); ++i) {
      const PolicyDefinition& policy = all_.policies[i];
      for (const char* key : {"alternate-exchange", "dead-letter-exchange"})
        check_reference(policy.vhost, policy.definition, key, sources_.policies[i], "definition");
    }
    for (std::size_t i = 0; i < sources_.exchanges.size(); ++i) {
      check_reference(all_.exchanges[i].vhost, all_.exchanges[i].arguments, "alternate-exchange",
                      sources_.exchanges[i], "arguments");
    }
    for (std::size_t i = 0; i < sources_.queues.size(); ++i) {
      check_reference(all_.queues[i].vhost, all_.queues[i].arguments, "x-dead-letter-exchange",
                      sources_.queues[i], "arguments");
    }
  }

  void check_bindings() {
    for (std::size_t i = 0; i < sources_.bindings.size(); ++i) {
      if (!all_.bindings[i].arguments.empty())
        check_binding(all_.bindings[i], sources_.bindings[i]);
    }
  }

  void check_bypassed_rules() {
    std::map<std::tuple<Name, Name, Name, DestinationKind, std::string>, const YamlValue*>
        with_rule;
    for (const bool collects : {true, false}) {
      for (std::size_t i = 0; i < sources_.bindings.size(); ++i) {
        const BindingDefinition& it = all_.bindings[i];
        const protocol::FieldTable arguments(it.arguments);
        if (arguments.find(kRuleArgument).has_value() != collects) continue;
        const std::string_view type = routing_types_[it.vhost][it.source];
        const auto rest = binding_without_rule(type, it.routing_key, arguments);
        if (!rest || (collects && type != "x-router" && !has_extra_rule(type, arguments))) continue;
        const decltype(with_rule)::key_type key{it.vhost, it.source, it.destination,
                                                it.destination_kind, *rest};
        if (collects) {
          with_rule.emplace(key, &sources_.bindings[i]);
        } else if (const auto found = with_rule.extract(key)) {
          warn(*found.mapped(), std::string(kBypassedRuleWarning));
        }
      }
      if (with_rule.empty()) return;
    }
  }

 private:
  using Name = std::string_view;

  void warn(const YamlValue& at, const std::string& message) {
    configuration_.notices.push_back(at.located(message));
  }

  // Judges by the queues of the file that the policy matches, or else by the vhost's default type.
  bool may_match_classic_queues(const PolicyDefinition& policy) const {
    const auto vhost =
        std::find_if(all_.vhosts.begin(), all_.vhosts.end(),
                     [&](const VhostDefinition& it) { return it.name == policy.vhost; });
    const std::string& default_type = vhost->default_queue_type.empty()
                                          ? configuration_.settings.default_queue_type
                                          : vhost->default_queue_type;
    std::string error;
    const auto pattern = Pattern::compile(policy.pattern.empty() ? ".*" : policy.pattern, &error);
    bool matches_any = false;
    for (const QueueDefinition& queue : all_.queues) {
      if (queue.vhost != policy.vhost || !pattern || !pattern->matches(queue.name)) continue;
      const std::string arguments = with_default_type(queue.arguments, default_type, queue.durable,
                                                      /*exclusive=*/false, queue.auto_delete);
      const auto type = protocol::FieldTable(arguments).find("x-queue-type");
      if (!type || type->string() == "classic") return true;
      matches_any = true;
    }
    return !matches_any && default_type != "quorum";
  }

  void check_tags(const UserDefinition& user, const YamlValue& item) {
    for (std::size_t i = 0; i < user.tags.size(); ++i) {
      const std::string& tag = user.tags[i];
      // RabbitMQ's documentation lists "none" for a user without tags, and people write it down.
      if (has_word(kKnownUserTags, tag) || same_spelling(tag, "none")) continue;
      if (!reported_tags_.insert(tag).second) continue;
      YamlValue at = *field_of_item(item, "tags");
      if (at.node().kind == YamlNode::Kind::kSequence) at = at.items().at(i);
      const std::string_view nearest = nearest_name(tag, kKnownUserTags);
      warn(at, "the tag " + quoted_unless_secret(tag, at) + " is unknown and grants nothing; " +
                   (nearest.empty() ? "expected administrator, monitoring, policymaker, "
                                      "management or impersonator"
                                    : "did you mean " + std::string(nearest) + "?"));
    }
  }

  // `table` is the encoded form of the field `table_key` of `item`. Its `key` names an exchange.
  void check_reference(const std::string& vhost, const std::string& table, std::string_view key,
                       const YamlValue& item, std::string_view table_key) {
    const auto value = protocol::FieldTable(table).find(key);
    // The empty name is the default exchange.
    const Name name = value ? value->string().value_or("") : Name();
    if (name.empty() || routing_types_[vhost].contains(name)) return;
    if (!reported_exchanges_.emplace(vhost, name).second) return;
    const YamlValue at = field_of_item(*field_of_item(item, table_key), key).value_or(item);
    std::string message = "exchange " + quoted_unless_secret(std::string(name), at) +
                          " is not declared in vhost '" + vhost + "', and " +
                          (key == "alternate-exchange" ? "unroutable" : "dead-lettered") +
                          " messages reach no queue without it; ";
    message += name.starts_with("amq.") ? "choose another name, because amq.* is reserved"
                                        : "add it to `exchanges`, unless a client declares it";
    if (const Name nearest = nearest_exchange(vhost, name); !nearest.empty())
      message += ". Did you mean '" + std::string(nearest) + "'?";
    warn(at, message);
  }

  Name nearest_exchange(const std::string& vhost, Name name) {
    // Each search reads all exchanges of the vhost, which must not slow down a huge file.
    constexpr std::size_t kSearchesMax = 20;
    if (reported_exchanges_.size() > kSearchesMax) return {};
    std::vector<Name> names;
    for (const auto& [known, type] : routing_types_[vhost]) names.push_back(known);
    return nearest_name(name, names);
  }

  void check_rule(protocol::FieldTable arguments, const YamlValue& at) {
    const auto text = arguments.find(kRuleArgument);
    for (const std::string& warning : rule::warnings(text ? text->payload : "")) {
      if (at.node().secret) {
        return warn(at,
                    "the rule from the environment seems to have wrong quotes; write text in "
                    "single quotes, and a name with hyphens in double quotes");
      }
      warn(at, warning);
    }
  }

  void check_binding(const BindingDefinition& binding, const YamlValue& item) {
    const std::string_view type = routing_types_[binding.vhost][binding.source];
    const protocol::FieldTable arguments(binding.arguments);
    const YamlValue written = *field_of_item(item, "arguments");
    for (const auto& [name, value] : written.entries()) {
      if (name == kRuleArgument && (type == "x-router" || has_extra_rule(type, arguments))) {
        check_rule(arguments, value);
        continue;
      }
      const std::string problem = type == "x-router" ? router_argument_problem(name, arguments)
                                  : type == "headers"
                                      ? headers_argument_problem(name, arguments)
                                      : ignored_argument_problem(name, type, item.node().foreign);
      if (problem.empty()) continue;
      if (reported_arguments_.emplace(binding.vhost, binding.source, name).second)
        warn(value, problem);
    }
  }

  const DefinitionSources& sources_;
  Configuration& configuration_;
  const Definitions& all_;
  std::map<Name, std::map<Name, std::string_view>> routing_types_;  // by vhost and exchange
  std::set<Name> reported_tags_;
  std::set<std::pair<Name, Name>> reported_exchanges_;                // vhost and exchange
  std::set<std::tuple<Name, Name, std::string>> reported_arguments_;  // the same, and the argument
};

}  // namespace

void warn_about_definitions(const YamlFields& top, const DefinitionSources& sources,
                            Configuration* configuration) {
  DefinitionWarnings warnings(sources, configuration);
  const auto users = top.find("users");
  // A rabbitmq.conf whose definitions have no users gets the default user later.
  if (users && !(configuration->from_rabbitmq_conf && sources.users.empty()))
    warnings.check_users(*users);
  warnings.check_logins(top);
  if (const auto section = top.find("topic_permissions"))
    warnings.check_topic_permissions(*section);
  warnings.check_policy_reach(configuration->definitions.policies, sources.policies);
  warnings.check_policy_reach(configuration->definitions.operator_policies,
                              sources.operator_policies);
  warnings.check_exchange_references();
  warnings.check_upstream_references();
  warnings.check_bindings();
  warnings.check_bypassed_rules();
}

}  // namespace leveret::config
