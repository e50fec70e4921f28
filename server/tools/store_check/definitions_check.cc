#include "server/tools/store_check/definitions_check.h"

#include <algorithm>
#include <stdexcept>

#include "config/metadata/metadata_encode.h"
#include "config/metadata/metadata_recovery.h"
#include "config/metadata/metadata_schema.h"
#include "config/metadata/non_durable_rows.h"

namespace leveret::server {
namespace {

void replace_all(std::string* text, const std::string& from, const std::string& to) {
  for (std::size_t at = 0; (at = text->find(from, at)) != std::string::npos; at += to.size()) {
    text->replace(at, from.size(), to);
  }
}

}  // namespace

DefinitionsCheck check_definitions(const std::string& directory) {
  DefinitionsCheck result;
  const CheckDirectory temporary;
  for (const char* name : {config::kPrimaryFile, config::kMirrorFile, config::kSalvagedFile}) {
    copy_with_log(directory, temporary.path(), name, &result);
  }
  config::CopiesCheck found;
  try {
    found = config::check_copies(temporary.path().string(), config::known_migrations());
  } catch (const std::exception& error) {
    result.refusal = error.what();
    replace_all(&result.refusal, temporary.path().string(), directory);
    return result;
  }
  for (const auto& problem : found.problems) {
    const bool known = std::any_of(result.damages.begin(), result.damages.end(),
                                   [&](const auto& damage) { return damage.file == problem.name; });
    if (!known) result.damages.push_back({problem.name, 0, 0, problem.what});
  }
  const config::NonDurableRows non_durable = config::take_non_durable_rows(&found.definitions);
  for (const auto& queue : non_durable.queues) found.definitions.queues.push_back(queue.stored);
  for (const config::StoredQueue& queue : found.definitions.queues) {
    result.queues[queue.store_id] = {queue.definition.vhost, queue.definition.name};
  }
  return result;
}

}  // namespace leveret::server
