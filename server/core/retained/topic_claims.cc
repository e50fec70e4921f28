#include "server/core/retained/topic_claims.h"

#include <algorithm>

namespace leveret::server::retained {

bool TopicClaims::claim(Key key, Round* round, std::uint16_t* holder) {
  const Lock lock(mutex_);
  const auto [at, is_new] = claims_.try_emplace(key, Claim{round->loop});
  Claim& entry = at->second;
  if (entry.loop == round->loop) {
    if (!is_new && (entry.round == 0 || entry.round == round->number)) return true;
    // A busy holder must not keep the others waiting forever.
    if (entry.line.empty()) {
      entry.round = round->number;
      round->keys.push_back(key);
      return true;
    }
  }
  if (std::ranges::find(entry.line, round->loop) == entry.line.end())
    entry.line.push_back(round->loop);
  *holder = entry.loop;
  return false;
}

std::vector<TopicClaims::Handover> TopicClaims::release(const Round& round) {
  std::vector<Handover> handovers;
  const Lock lock(mutex_);
  for (const Key key : round.keys) {
    const auto at = claims_.find(key);
    if (at == claims_.end()) continue;
    Claim& entry = at->second;
    if (entry.loop != round.loop || entry.round != round.number) continue;
    if (entry.line.empty()) {
      claims_.erase(at);
      continue;
    }
    entry.loop = entry.line.front();
    entry.round = 0;
    entry.line.erase(entry.line.begin());
    handovers.push_back({key, entry.loop});
  }
  return handovers;
}

bool TopicClaims::adopt(Key key, Round* round) {
  const Lock lock(mutex_);
  Claim& entry = claims_.at(key);
  entry.round = round->number;
  round->keys.push_back(key);
  return !entry.line.empty();
}

bool TopicClaims::empty() const {
  const Lock lock(mutex_);
  return claims_.empty();
}

}  // namespace leveret::server::retained
