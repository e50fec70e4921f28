#include "server/ha/replication/feed.h"

#include <algorithm>

#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr MonotonicMs kCopySilentMs = 3000;
constexpr MonotonicMs kCopyForgottenMs = 3'600'000;

}  // namespace

void Feed::note(const std::string& route, const Pull& pull, const Pulled& answer) {
  const MonotonicMs now = clock_.now_ms();
  std::erase_if(copies_,
                [now](const auto& it) { return now - it.second.heard_at > kCopyForgottenMs; });
  const auto [at, is_new] = copies_.try_emplace(pull.name);
  Copy& copy = at->second;
  if (copy.route != route)
    server::log_of(config::LogArea::kCluster).info("the copy {} follows from {}", pull.name, route);
  const bool fetches = pull.fetches_files || answer.needs_image;
  const bool current = is_new || (answer.bytes_left == 0 && !fetches);
  copy = {
      route, pull.after.index, answer.bytes_left, fetches, now, current ? now : copy.current_at};
}

std::uint64_t Feed::wanted_from() const {
  std::uint64_t least = UINT64_MAX;
  for (const auto& [name, copy] : copies_) {
    if (clock_.now_ms() - copy.heard_at < kCopySilentMs) least = std::min(least, copy.has);
  }
  return least;
}

void Feed::add_status(std::vector<PeerStatus>* peers) const {
  const MonotonicMs now = clock_.now_ms();
  for (const auto& [name, copy] : copies_) {
    if (now - copy.heard_at > kCopyForgottenMs) continue;
    peers->push_back({name, copy.route, "copy", false, now - copy.heard_at < kCopySilentMs,
                      copy.fetches_files, copy.bytes_behind, now - copy.current_at});
  }
}

}  // namespace leveret::replication
