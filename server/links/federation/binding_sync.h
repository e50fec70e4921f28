#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "server/links/amqp_client/amqp_client.h"
#include "server/links/federation/bound_from.h"

namespace leveret::server {

// Makes the bindings between two exchanges on the upstream equal to a wanted set. It uses the side
// channel, so a binding that is refused stops neither the messages nor the other bindings. It is
// valid for one connection, and is used on the link's loop.
class BindingSync {
 public:
  BindingSync() = default;
  BindingSync(std::string source, std::string destination)
      : source_(std::move(source)), destination_(std::move(destination)) {}

  // Begins a round of requests. It binds before it unbinds, so a binding is replaced without a gap.
  // `binds_all` repeats the bindings that it has made, in case the upstream has lost one.
  // REQUIRES: !is_busy().
  void begin(AmqpClient& client, const LinkBindings& wanted, bool binds_all);
  bool is_busy() const { return !changes_.empty(); }
  // The first refusal of the last complete round, or empty.
  const std::string& refusal() const { return refusal_; }

 private:
  void send_batch(AmqpClient& client);
  void take_answer(AmqpClient& client);
  void note_refusal(const LinkBinding& binding, const std::string& why);

  std::string source_, destination_;
  LinkBindings bound_;
  // The current round: those in bound_ are to be removed, and the others to be added.
  std::vector<LinkBinding> changes_;
  std::size_t sent_ = 0;
  std::size_t answered_ = 0;
  std::string round_refusal_, refusal_;
};

}  // namespace leveret::server
