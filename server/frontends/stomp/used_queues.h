#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

namespace leveret::server::stomp {

// The /queue destinations that a connection has declared or sent to. A relay may serve any number
// of users, so only hashes of the names are kept, and those that are unused for long are forgotten.
// It is a member of its session, and used on that loop.
class UsedQueues {
 public:
  enum class Kind : std::uint8_t { kUnused, kPermanent, kAutoDelete };

  void note(std::string_view name, bool auto_delete) {
    if (recent_.size() >= kRecentMax) older_ = std::exchange(recent_, {});
    recent_[hash_of(name)] = auto_delete ? Kind::kAutoDelete : Kind::kPermanent;
  }

  // Counts as a use.
  Kind find(std::string_view name) {
    if (const auto at = recent_.find(hash_of(name)); at != recent_.end()) return at->second;
    const auto at = older_.find(hash_of(name));
    if (at == older_.end()) return Kind::kUnused;
    const Kind kind = at->second;
    note(name, kind == Kind::kAutoDelete);
    return kind;
  }

 private:
  static constexpr std::size_t kRecentMax = 50'000;  // about 1 MiB

  static std::size_t hash_of(std::string_view name) { return std::hash<std::string_view>()(name); }

  boost::unordered_flat_map<std::size_t, Kind> recent_;
  boost::unordered_flat_map<std::size_t, Kind> older_;
};

}  // namespace leveret::server::stomp
