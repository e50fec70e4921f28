#include "server/links/transfer/maker.h"

#include <ctime>
#include <fmt/format.h>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/algorithm/string/predicate.hpp>

#include "server/core/auth/directory_login.h"
#include "server/core/auth/ldap/directory.h"
#include "server/core/clients/access/access_check.h"

namespace leveret::server {
namespace {

using config::ParameterDefinition;
using protocol::FieldTable;
using protocol::FieldValue;

// Under the key "user", an earlier release would take the name for one of its own users.
constexpr const char* kLdapUserKey = "ldap_user";

std::optional<FieldTable> maker_table(const ParameterDefinition& parameter) {
  if (!parameter.configures_links()) return std::nullopt;
  return FieldTable(parameter.value).get("maker").table();
}

std::string encode_words(const std::vector<std::string>& words) {
  std::string array;
  for (const std::string& word : words) protocol::append_array_string(array, word);
  return array;
}

std::vector<std::string> decode_words(const FieldValue& array) {
  std::vector<std::string> words;
  for (const FieldValue& word : array.items()) words.emplace_back(word.string().value_or(""));
  return words;
}

Identity decode_maker(FieldTable table) {
  Identity maker;
  maker.name = table.string_or(table.find(kLdapUserKey) ? kLdapUserKey : "user");
  const auto backend = table.get("backend").string();
  if (backend == "oauth2") maker.source = Identity::Source::kToken;
  if (backend == "http") maker.source = Identity::Source::kService;
  if (backend == "ldap" || table.find(kLdapUserKey)) maker.source = Identity::Source::kLdap;
  maker.tags = decode_words(table.get("tags"));
  maker.scopes = decode_words(table.get("scopes"));
  maker.expires_at_s = table.integer_or("expires_at", 0);
  return maker;
}

protocol::FieldTableBuilder name_of_maker(const Identity& user) {
  protocol::FieldTableBuilder maker;
  maker.string(user.source == Identity::Source::kLdap ? kLdapUserKey : "user", user.name);
  return maker;
}

ParameterDefinition replace_maker(const ParameterDefinition& parameter, std::string_view maker) {
  ParameterDefinition result = without_maker(parameter);
  if (parameter.configures_links())
    result.value += protocol::FieldTableBuilder().table("maker", maker).take();
  return result;
}

}  // namespace

bool has_maker(const ParameterDefinition& parameter) {
  return maker_table(parameter).has_value();
}

std::optional<Identity> maker_of(const ParameterDefinition& parameter) {
  const auto table = maker_table(parameter);
  return table ? std::optional(decode_maker(*table)) : std::nullopt;
}

bool has_stopped_maker(const ParameterDefinition& parameter) {
  const auto table = maker_table(parameter);
  return table && table->get("stopped").boolean().value_or(false);
}

ParameterDefinition with_stopped_maker(const ParameterDefinition& parameter) {
  const Identity user = maker_of(parameter).value();
  protocol::FieldTableBuilder maker = name_of_maker(user);
  // The expiry stops the link in an earlier release too.
  maker.string("backend", user.backend()).boolean("stopped", true).int64("expires_at", 1);
  return replace_maker(parameter, maker.bytes());
}

ParameterDefinition without_maker(ParameterDefinition parameter) {
  if (!has_maker(parameter)) return parameter;
  const FieldValue value = FieldTable(parameter.value).get("value");
  parameter.value = protocol::FieldTableBuilder().value("value", value).take();
  return parameter;
}

ParameterDefinition with_maker(const ParameterDefinition& parameter, const Identity& user,
                               const Peer& peer) {
  if (user.source == Identity::Source::kLocal) return without_maker(parameter);
  protocol::FieldTableBuilder maker = name_of_maker(user);
  maker.array("tags", encode_words(user.tags)).boolean("loopback", peer.is_loopback);
  maker.string("backend", user.backend());
  if (user.source == Identity::Source::kService) maker.string("host", peer.host);
  if (user.source == Identity::Source::kLdap ||
      (user.source == Identity::Source::kToken && !user.has_tag("administrator")))
    maker.array("scopes", encode_words(scopes_to_store(user)));
  return replace_maker(parameter, maker.bytes());
}

ParameterDefinition with_imported_maker(const ParameterDefinition& parameter,
                                        const FieldValue& maker) {
  const FieldTable table = maker.entries();
  const auto backend = table.get("backend").string();
  if (decode_maker(table).name.empty() || !has_word(config::kAuthBackends, backend.value_or(""))) {
    throw std::invalid_argument(
        "the field 'maker' must be an object with a user and the backend internal, oauth2, http or "
        "ldap");
  }
  return replace_maker(parameter, table.bytes());
}

std::optional<FieldTable> exported_maker(const ParameterDefinition& parameter) {
  const auto table = maker_table(parameter);
  if (!table || decode_maker(*table).has_tag("administrator")) return std::nullopt;
  return table;
}

ParameterDefinition with_present_tags(const ParameterDefinition& parameter,
                                      const config::Keyed<config::UserDefinition>& users) {
  const auto table = maker_table(parameter);
  if (!table) return parameter;
  Identity maker = decode_maker(*table);
  if (maker.source != Identity::Source::kOwn || has_stopped_maker(parameter)) return parameter;
  const config::UserDefinition* user = users.get({maker.name});
  maker.tags = user == nullptr ? std::vector<std::string>() : user->tags;
  Peer peer;
  peer.is_loopback = table->get("loopback").boolean().value_or(false);
  return with_maker(parameter, maker, peer);
}

bool uses_external_login(const Url& uri) {
  return boost::iequals(value_or(uri.query, "auth_mechanism"), "external");
}

ShovelRights::ShovelRights(const ParameterDefinition& parameter, Users users)
    : users_(std::move(users)),
      noun_(parameter.component == ParameterDefinition::kShovel ? "shovel" : "upstream"),
      host_(parameter.component == ParameterDefinition::kShovel ? "shovel" : "federation") {
  const auto table = maker_table(parameter);
  if (!table) return;
  Identity maker = decode_maker(*table);
  is_stopped_ = has_stopped_maker(parameter);
  if (maker.source == Identity::Source::kLdap && users_.directory && !is_stopped_)
    maker.ldap_user = directory_user_of(users_, maker);
  maker_ = std::move(maker);
  if (const auto host = table->get("host").string()) host_ = *host;
  made_on_loopback_ = table->get("loopback").boolean().value_or(false);
}

bool ShovelRights::is_unrestricted() const {
  return !maker_ || (!is_stopped_ && users_.has_backend(maker_->source) &&
                     has_word(tags_of(users_, *maker_), "administrator"));
}

bool ShovelRights::asks_auth_service() const {
  if (!maker_ || is_stopped_) return false;
  return maker_->ldap_user || (maker_->source == Identity::Source::kService && !is_unrestricted());
}

void ShovelRights::refuse_maker(const std::string& problem) const {
  throw ShovelNotAllowed(
      fmt::format("user '{}', who created this {}, {}", maker_->name, noun_, problem));
}

void ShovelRights::check_maker() const {
  if (is_stopped_)
    refuse_maker("was named in stop_links_of; save the " + noun_ + " again as another user");
  if (!maker_ || !maker_->ldap_user) return;
  const std::string outage = users_.directory->update(*users_.services->ldap, maker_->ldap_user);
  if (!maker_->ldap_user->end_reason().empty())
    refuse_maker("is no longer in the directory; save the " + noun_ + " again as another user");
  if (!outage.empty()) throw AuthUnavailable("the LDAP directory does not answer");
}

Identity ShovelRights::identity_for(const Url& uri) const {
  if (!maker_ || is_unrestricted()) {
    // Under the administrator's name, that user's rate limits apply.
    return uri.user ? Identity{*uri.user} : Identity::local(maker_ ? maker_->name : host_);
  }
  if (is_stopped_) check_maker();
  Identity maker = *maker_;
  maker.tags = tags_of(users_, maker);
  const bool is_own = maker.source == Identity::Source::kOwn;
  if (users_.has_own_permissions(maker) && users_.table->find_user(maker.name) == nullptr)
    refuse_maker("does not exist; save the " + noun_ + " again as another user");
  if (!users_.has_backend(maker.source))
    refuse_maker("logged in by a method that is now turned off; save the " + noun_ +
                 " again as another user");
  if (maker.expires_at_s != 0 && std::time(nullptr) >= maker.expires_at_s)
    refuse_maker("used a token that has expired; save the " + noun_ + " again");
  if (uri.user && (!is_own || *uri.user != maker.name))
    refuse_maker("may not act as user '" + *uri.user + "'; remove the user from the URI");
  return maker;
}

void ShovelRights::check_loopback_login(const Url& uri) const {
  if (is_unrestricted() || made_on_loopback_ || !uri.user ||
      !has_word(users_.loopback_only, *uri.user))
    return;
  throw ShovelNotAllowed(
      fmt::format("user '{}' can only connect via localhost, and this {} was created from another "
                  "host; name another user in the URI",
                  *uri.user, noun_));
}

bool keeps_routing(const config::ShovelSettings& shovel) {
  return value_or(shovel.destination.uris.front().query, "keep_routing") == "true";
}

bool is_migration(const config::ShovelSettings& shovel) {
  return value_or(shovel.destination.uris.front().query, "migration") == "true";
}

std::string ShovelRights::check(const config::ShovelSettings& shovel) const {
  check_maker();
  if (is_migration(shovel) && (!keeps_routing(shovel) || !shovel.source.queue ||
                               shovel.delete_after != config::ShovelSettings().delete_after))
    throw ShovelNotAllowed("migration needs keep_routing and src-queue, and no src-delete-after");
  if (keeps_routing(shovel)) {
    const config::ShovelSettings::End& to = shovel.destination;
    if (!to.queue || to.uris.size() != 1 || !to.uris.front().host.empty())
      throw ShovelNotAllowed("keep_routing needs dest-queue, and one dest-uri without a host");
    // A message could otherwise claim an exchange that the maker may not publish to.
    if (!is_unrestricted())
      throw ShovelNotAllowed("only an administrator's shovel may use keep_routing");
  }
  std::string granted;
  for (const auto* end : {&shovel.source, &shovel.destination}) {
    for (const Url& uri : end->uris) {
      if (uri.host.empty()) {
        granted += check_local_end(*end, uri, end == &shovel.source);
      } else if (!uri.user && !uses_external_login(uri) && !is_unrestricted()) {
        throw ShovelNotAllowed(
            fmt::format("{} has no user, and only an administrator's {} logs in as guest; add "
                        "a user and a password to the URI",
                        uri.shown(), noun_));
      }
    }
  }
  return granted;
}

std::string ShovelRights::check_local_end(const config::ShovelSettings::End& end, const Url& uri,
                                          bool is_source) const {
  const Identity user = identity_for(uri);
  if (user.source == Identity::Source::kLocal) return "everything;";
  const std::string vhost = config::vhost_of(uri);
  const auto rights = rights_of(users_, user, vhost);
  const auto refuse = [&](const std::string& what) {
    throw ShovelNotAllowed(
        fmt::format("user '{}' may not {} vhost '{}'; grant the permission or change the {}",
                    user.name, what, vhost, noun_));
  };
  Peer peer;
  peer.host = host_;
  if (!ask_until_known([&] { return may_enter(rights.get(), peer); })) refuse("access");
  const AccessCheck check(*rights, user.name, vhost);
  const auto allows = [](const std::function<ErrorResult()>& rule) {
    return ask_until_known([&rule] { return !rule().has_value(); });
  };
  const std::string exchange = end.exchange.value_or("");
  const std::string shown = exchange.empty() ? "amq.default" : exchange;
  if (!is_source) {
    if ((end.queue || end.exchange) && !allows([&] { return check.publish(exchange); }))
      refuse("write to exchange '" + shown + "' in");
    return "write;";
  }
  if (end.queue) {
    if (!allows([&] { return check.read_queue(*end.queue); }))
      refuse("read from queue '" + *end.queue + "' in");
    return "read;";
  }
  if (!allows([&] { return check.bind_from(exchange); }))
    refuse("read from exchange '" + shown + "' in");
  // A topic permission is checked when the queue is bound, and only for a topic exchange. So a
  // change makes the shovel bind again, and the broker decides.
  const bool allows_key = allows([&] { return check.bind_topic(exchange, end.key.value_or("")); });
  return allows_key ? "read topic;" : "read;";
}

}  // namespace leveret::server
