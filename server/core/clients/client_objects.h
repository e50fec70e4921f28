#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "server/core/control/requests.h"
#include "server/core/counters/object_account.h"

namespace leveret::server {

class Connection;

// Admits the channels, consumers and links of one connection, and counts them in the account of its
// vhost. The broker's own connections have no account, and are never refused.
//
// A vhost at its ceiling (see ObjectMemory) must still admit a consumer that comes to drain a
// queue, and that looks like any other client. So a connection with few objects is admitted to the
// loop's ConnectionReserve instead of being refused.
//
// Lifetime: a member of its connection, and used on that connection's loop.
class ClientObjects {
 public:
  // The channels, consumers and links that a connection may have although its vhost is at the
  // ceiling.
  static constexpr std::uint64_t kFew = 32;

  explicit ClientObjects(Connection& connection) : connection_(connection) {}
  ClientObjects(const ClientObjects&) = delete;
  ClientObjects& operator=(const ClientObjects&) = delete;
  ~ClientObjects();

  // ConnectionLimits has counted the connection in that account.
  void open(std::shared_ptr<ObjectAccount> account);
  // The refusal that so many calls of add() would give now.
  ErrorResult check_room(Held kind, std::uint64_t count = 1) const;
  // Counts the object, or refuses it.
  ErrorResult add(Held kind, std::uint64_t extra_bytes = 0);
  void remove(Held kind, std::uint64_t extra_bytes = 0);

  // Whether it was admitted above a ceiling, and its vhost is still there.
  bool uses_reserve() const;

 private:
  struct Own {
    std::uint32_t count = 0;
    std::uint64_t extra_bytes = 0;
  };
  static constexpr std::array kKinds{Held::kChannels, Held::kConsumers, Held::kLinks};

  Own& own(Held kind);
  void enter_reserve_if_needed(Held kind);

  Connection& connection_;
  std::shared_ptr<ObjectAccount> account_;
  std::array<Own, kKinds.size()> own_;
  bool has_entered_reserve_ = false;
};

}  // namespace leveret::server
