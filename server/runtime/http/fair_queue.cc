#include "server/runtime/http/fair_queue.h"

namespace leveret::server {

template <typename Edit>
void FairQueue::change(const std::string& name, Edit edit) {
  const auto [at, is_new] = owners_.try_emplace(name);
  Owner& owner = at->second;
  if (is_new) owner.sequence = ++last_sequence_;
  ready_.erase({owner.held, owner.sequence, name});
  edit(owner);
  if (!owner.waiting.empty() && owner.held < share_)
    ready_.emplace(owner.held, owner.sequence, name);
  if (owner.waiting.empty() && owner.held == 0) owners_.erase(at);
}

bool FairQueue::add(const std::string& owner, ConnectionId id) {
  bool added = false;
  change(owner, [&](Owner& it) {
    added = it.waiting.size() < kWaitingMax;
    if (added) it.waiting.push_back(id);
  });
  return added;
}

void FairQueue::remove(const std::string& owner, ConnectionId id) {
  change(owner, [id](Owner& it) { std::erase(it.waiting, id); });
}

std::optional<ConnectionId> FairQueue::take() {
  if (free_ == 0 || ready_.empty()) return std::nullopt;
  --free_;
  // A copy, because change() erases the entry.
  const std::string owner(std::get<std::string>(*ready_.begin()));
  ConnectionId id;
  change(owner, [&](Owner& it) {
    id = it.waiting.front();
    it.waiting.pop_front();
    ++it.held;
  });
  return id;
}

void FairQueue::release(const std::string& owner) {
  ++free_;
  change(owner, [this](Owner& it) {
    --it.held;
    it.sequence = ++last_sequence_;
  });
}

}  // namespace leveret::server
