#include "server/core/durability/lost_and_found.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "protocol/field_table.h"
#include "server/core/durability/waiting_queue_names.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr const char* kLostQueuePrefix = "store-id-";

bool has_damaged_definitions(const std::filesystem::path& directory) {
  std::error_code missing;
  for (const auto& file : std::filesystem::directory_iterator(directory, missing)) {
    const std::string name = file.path().filename().string();
    if (name.starts_with("definitions.") && name.find(".damaged-") != std::string::npos)
      return true;
  }
  return false;
}

// By store id: the arguments with which a queue can take the messages.
std::map<std::uint64_t, std::string> find_undefined_queues(
    RunningStore& store, const config::StoredDefinitions& stored) {
  std::map<std::uint64_t, std::string> found;
  for (const auto& [id, priority] : store.store().unclaimed()) {
    protocol::FieldTableBuilder arguments;
    if (priority > 0) arguments.int32("x-max-priority", static_cast<std::int32_t>(priority));
    found[id] = arguments.take();
  }
  for (const std::uint64_t id : store.streams().unclaimed()) {
    protocol::FieldTableBuilder arguments;
    arguments.string("x-queue-type", "stream");
    found[id] = arguments.take();
  }
  for (const config::StoredQueue& queue : stored.queues) found.erase(queue.store_id);
  return found;
}

// Removes the definitions of waiting queues without a target, so that their messages are adopted.
void undefine_orphans(config::MetadataDatabase& database, config::StoredDefinitions* stored) {
  std::set<std::pair<std::string, std::string>> with_target;
  for (const config::StoredQueue& queue : stored->queues)
    with_target.emplace(queue.definition.vhost, waiting_queue_name(queue.definition.name));
  std::vector<config::Change> changes;
  std::erase_if(stored->queues, [&](const config::StoredQueue& queue) {
    const config::QueueDefinition& it = queue.definition;
    if (!is_waiting_queue(it.name) || with_target.contains({it.vhost, it.name})) return false;
    changes.push_back(
        config::removal(config::put_queue(it, queue.store_id, queue.origin, queue.flags)));
    return true;
  });
  if (!changes.empty()) database.commit(changes);
}

}  // namespace

bool is_lost_queue(const config::QueueDefinition& queue) {
  return queue.vhost == kLostAndFoundVhost && queue.name.starts_with(kLostQueuePrefix);
}

void adopt_lost_queues(const std::string& directory, RunningStore& store,
                       config::MetadataDatabase& database, config::StoredDefinitions* stored) {
  const bool is_damaged =
      has_damaged_definitions(directory) || has_damaged_definitions(directory + "/damaged");
  if (is_damaged) undefine_orphans(database, stored);
  auto lost = find_undefined_queues(store, *stored);
  if (lost.empty()) return;
  // If intact definitions have known a queue, it was deleted just before a crash.
  if (!is_damaged) lost.erase(lost.begin(), lost.lower_bound(database.next_store_id()));
  if (lost.empty()) return;

  std::vector<config::Change> changes;
  const auto is_ours = [](const auto& vhost) {
    return vhost.definition.name == kLostAndFoundVhost;
  };
  if (std::ranges::none_of(stored->vhosts, is_ours)) {
    auto& vhost = stored->vhosts.emplace_back();
    vhost.definition.name = kLostAndFoundVhost;
    vhost.definition.description = "Messages of queues whose definitions were lost";
    changes.push_back(config::put_vhost(vhost.definition, vhost.origin));
  }
  for (const auto& [id, arguments] : lost) {
    config::StoredQueue& queue = stored->queues.emplace_back();
    queue.definition.vhost = kLostAndFoundVhost;
    queue.definition.name = kLostQueuePrefix + std::to_string(id);
    queue.definition.arguments = arguments;
    queue.store_id = id;
    queue.flags.knows_redelivery_arguments = true;
    changes.push_back(config::put_queue(queue.definition, id, queue.origin, queue.flags));
    log_of(LogArea::kStore)
        .error(
            "the definition of a queue is lost; its messages are now in queue '{}' in vhost '{}': "
            "move them with a shovel, or delete that queue",
            queue.definition.name, kLostAndFoundVhost);
  }
  database.commit(changes);
}

}  // namespace leveret::server
