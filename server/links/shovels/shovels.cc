#include "server/links/shovels/shovels.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "config/model/links_stopped.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

Shovels::Shovels(const LinkServices& services, Registry& registry,
                 const config::StoredDefinitions& stored)
    : services_(services), registry_(registry), stopped_(services.loops.control(), stored) {
  for (auto& [key, position] : stored_shovel_positions(stored))
    positions_[key] =
        std::make_shared<SavedPosition>(services.loops.control(), key, std::move(position));
}

void Shovels::set_running(bool running) {
  {
    const Lock lock(mutex_);
    running_ = running;
  }
  follow();
}

void Shovels::keep_only_local_sources() {
  {
    const Lock lock(mutex_);
    only_local_sources_ = true;
  }
  follow();
}

void Shovels::follow() {
  const Lock lock(mutex_);
  const auto catalog = registry_.in_force();
  const bool were_stopped = std::exchange(all_stopped_, config::are_links_stopped(*catalog));
  for (auto at = shovels_.begin(); at != shovels_.end();) {
    const config::ParameterDefinition* wanted = catalog->parameters.get(at->first);
    const bool is_released = were_stopped && !all_stopped_;
    const bool may_run = running_ && (!only_local_sources_ || at->second->has_local_source());
    const bool stays =
        may_run && !is_released && wanted != nullptr && *wanted == at->second->definition();
    at->second->note_rights_changed();
    if (all_stopped_) at->second->drain();
    if (!stays) retire(at->second);
    at = stays ? std::next(at) : shovels_.erase(at);
  }
  if (!running_) return;
  stopped_.follow(*catalog);
  for (auto at = positions_.begin(); at != positions_.end();) {
    const bool stays = catalog->parameters.contains(at->first);
    if (!stays) at->second->discard();
    at = stays ? std::next(at) : positions_.erase(at);
  }
  start_missing(*catalog);
}

void Shovels::start_missing(const config::Catalog& catalog) {
  if (only_local_sources_) return;
  for (const auto& [key, parameter] : catalog.parameters) {
    if (parameter.component != config::ParameterDefinition::kShovel || shovels_.contains(key))
      continue;
    std::shared_ptr<SavedPosition>& position = positions_[key];
    if (!position)
      position = std::make_shared<SavedPosition>(services_.loops.control(), key, StreamPosition());
    try {
      const auto shovel = std::make_shared<Shovel>(
          services_, parameter, position, std::bind_front(&Shovels::forget, this, parameter));
      if (all_stopped_ || stopped_.contains(key)) shovel->drain();
      shovels_.emplace(key, shovel);
      shovel->waker().tasks->start(shovel);
    } catch (const std::exception& error) {
      log_of(LogArea::kShovel).error("shovel '{}' cannot start: {}", parameter.name, error.what());
    }
  }
}

void Shovels::retire(const std::shared_ptr<Shovel>& shovel) {
  std::erase_if(ending_, std::mem_fn(&Shovel::has_ended));
  shovel->stop();
  ending_.push_back(shovel);
}

void Shovels::forget(const config::ParameterDefinition& done) {
  try {
    registry_.change([&done](config::Catalog& catalog) {
      catalog.parameters.remove_if([&done](const auto& entry) { return entry.second == done; });
    });
  } catch (const std::exception& error) {
    log_of(LogArea::kShovel)
        .warn("shovel '{}' is done, and will run again with the next start: {}", done.name,
              error.what());
  }
}

bool Shovels::restart(const std::string& vhost, const std::string& name) {
  std::future<std::string> failure;
  {
    const Lock lock(mutex_);
    const auto at = shovels_.find({vhost, config::ParameterDefinition::kShovel, name});
    if (at == shovels_.end()) return false;
    if (at->second->restart_if_stuck()) return true;
    const auto taken = shovels_.extract(at);
    if (stopped_.contains(taken.key())) failure = stopped_.set(taken.mapped()->definition(), false);
    retire(taken.mapped());
    start_missing(*registry_.in_force());
  }
  if (failure.valid()) await_stored(std::move(failure));
  return true;
}

bool Shovels::stop(const std::string& vhost, const std::string& name) {
  std::future<std::string> failure;
  {
    const Lock lock(mutex_);
    const auto at = shovels_.find({vhost, config::ParameterDefinition::kShovel, name});
    if (at == shovels_.end()) return false;
    const Shovel& shovel = *at->second;
    if (const std::string reason = shovel.stuck_backlog(); !reason.empty()) {
      throw std::invalid_argument(
          "a stop would delete the shovel's temporary queue, whose messages cannot be forwarded (" +
          reason + "); fix that first, or delete the shovel to drop them");
    }
    failure = stopped_.set(shovel.definition(), true);
    at->second->drain();
  }
  await_stored(std::move(failure));
  return true;
}

void Shovels::await_stored(std::future<std::string> failure) const {
  const std::string reason = await_future(failure, [this] {
    if (services_.loops.ended()) throw std::runtime_error("the broker is shutting down");
  });
  if (!reason.empty())
    throw std::runtime_error("the shovel's new state lasts only until the broker restarts: " +
                             reason);
}

std::set<std::string> Shovels::queues_of_ending() {
  const Lock lock(mutex_);
  std::set<std::string> names;
  for (const auto& shovel : ending_) {
    if (!shovel->has_ended() && !shovel->own_queue().empty()) names.insert(shovel->own_queue());
  }
  return names;
}

std::string Shovels::endangered_backlog() {
  for (const auto& shovel : list()) {
    const std::string reason = shovel->stuck_backlog();
    if (reason.empty()) continue;
    return fmt::format(
        "shovel '{}' in vhost '{}' loses its temporary queue on the source broker, whose messages "
        "cannot be forwarded ({})",
        shovel->definition().name, shovel->definition().vhost, reason);
  }
  return "";
}

bool Shovels::any_ending() {
  const Lock lock(mutex_);
  return !std::all_of(ending_.begin(), ending_.end(), std::mem_fn(&Shovel::has_ended));
}

std::vector<std::shared_ptr<const Shovel>> Shovels::list() {
  const Lock lock(mutex_);
  std::vector<std::shared_ptr<const Shovel>> all;
  all.reserve(shovels_.size());
  for (const auto& [key, shovel] : shovels_) all.push_back(shovel);
  return all;
}

}  // namespace leveret::server
