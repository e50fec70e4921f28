#include "server/links/shovels/stopped_shovels.h"

#include <iterator>
#include <memory>
#include <utility>

#include "protocol/base/crypto.h"
#include "protocol/field_table.h"
#include "server/core/control/control.h"

namespace leveret::server {
namespace {

// As for a position, the origin keeps the row out of the catalog.
constexpr const char* kStoppedComponent = "shovel-stopped";
constexpr config::Origin kStoppedOrigin = config::Origin::kConfiguration;

// The maker is left out, so that an import of the same definition does not start the shovel.
std::string shovel_digest(const config::ParameterDefinition& shovel) {
  return encode_hex(sha256(protocol::FieldTable(shovel.value).get("value").payload));
}

}  // namespace

StoppedShovels::StoppedShovels(Loop& control, const config::StoredDefinitions& stored)
    : control_(control) {
  for (const auto& [row, origin] : stored.parameters) {
    if (row.component != kStoppedComponent || origin != kStoppedOrigin) continue;
    digests_[{row.vhost, config::ParameterDefinition::kShovel, row.name}] =
        protocol::FieldTable(row.value).string_or("digest");
  }
}

std::future<std::string> StoppedShovels::set(const config::ParameterDefinition& shovel,
                                             bool is_stopped) {
  const config::CatalogKey key = config::catalog_key(shovel);
  const std::string digest = is_stopped ? shovel_digest(shovel) : "";
  digests_.erase(key);
  if (is_stopped) digests_.emplace(key, digest);
  return write(key, digest);
}

void StoppedShovels::follow(const config::Catalog& catalog) {
  for (auto at = digests_.begin(); at != digests_.end();) {
    const config::ParameterDefinition* shovel = catalog.parameters.get(at->first);
    const bool stays = shovel != nullptr && shovel_digest(*shovel) == at->second;
    if (!stays) write(at->first, "");
    at = stays ? std::next(at) : digests_.erase(at);
  }
}

std::future<std::string> StoppedShovels::write(const config::CatalogKey& shovel,
                                               const std::string& digest) {
  const std::string value = protocol::FieldTableBuilder().string("digest", digest).take();
  config::Change change =
      config::put_parameter({shovel[0], kStoppedComponent, shovel[2], value}, kStoppedOrigin);
  change.remove = digest.empty();
  const auto failure = std::make_shared<std::promise<std::string>>();
  std::future<std::string> result = failure->get_future();
  control_.post([change = std::move(change), failure](Loop& loop) {
    Turn& turn = loop.part<Control>().turn;
    turn.record(change);
    turn.wait_here([failure] { failure->set_value(""); },
                   [failure](const protocol::AmqpError& error) { failure->set_value(error.text); });
  });
  return result;
}

}  // namespace leveret::server
