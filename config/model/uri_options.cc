#include "config/model/uri_options.h"

#include <array>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "config/model/federation_settings.h"
#include "config/model/shovel_settings.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

constexpr auto kLinkUriOptions = std::to_array<std::string_view>(
    {"heartbeat", "connection_timeout", "auth_mechanism", "cacertfile", "certfile", "keyfile",
     "password", "verify", "server_name_indication", "keep_routing", "migration"});

std::string first_ignored_option(const std::string& key, const std::vector<Url>& uris) {
  for (const Url& uri : uris) {
    for (const auto& [name, value] : uri.query) {
      if (name.empty() || has_word(kLinkUriOptions, name)) continue;
      // An unescaped & in the password makes the rest of it look like an option.
      std::string text = uri.query.contains("password") ? "an option" : "the option '" + name + "'";
      text.append(" in ").append(key).append(" has no effect; ");
      const std::string_view nearest = nearest_name(name, kLinkUriOptions);
      return text + (nearest.empty() ? "remove it" : "did you mean " + std::string(nearest) + "?");
    }
  }
  return {};
}

}  // namespace

std::string uri_option_warning(const ParameterDefinition& parameter) {
  if (parameter.value.find('?') == std::string::npos) return {};
  try {
    if (parameter.component == ParameterDefinition::kUpstream)
      return first_ignored_option("uri", read_upstream(parameter).uris);
    if (parameter.component != ParameterDefinition::kShovel) return {};
    const ShovelSettings shovel = read_shovel(parameter);
    const std::string warning = first_ignored_option("src-uri", shovel.source.uris);
    return warning.empty() ? first_ignored_option("dest-uri", shovel.destination.uris) : warning;
  } catch (const std::invalid_argument&) {
    return {};
  }
}

}  // namespace leveret::config
