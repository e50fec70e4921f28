#include "server/links/federation/binding_sync.h"

#include <algorithm>
#include <utility>

namespace leveret::server {

void BindingSync::begin(AmqpClient& client, const LinkBindings& wanted, bool binds_all) {
  // What a frame with exchange.bind holds apart from its names and arguments.
  constexpr std::size_t kFixedBytes = 22;
  for (const LinkBinding& binding : wanted) {
    if (binds_all) bound_.erase(binding);
    if (kFixedBytes + source_.size() + destination_.size() + binding.first.size() +
            binding.second.size() >
        client.frame_max()) {
      note_refusal(binding, "its arguments are larger than frame_max");
    } else if (!bound_.contains(binding)) {
      changes_.push_back(binding);
    }
  }
  for (const LinkBinding& binding : bound_) {
    if (!wanted.contains(binding)) changes_.push_back(binding);
  }
  answered_ = 0;
  send_batch(client);
}

void BindingSync::send_batch(AmqpClient& client) {
  constexpr std::size_t kBatch = 256;
  if (answered_ == changes_.size()) {
    changes_ = std::vector<LinkBinding>();
    refusal_ = std::exchange(round_refusal_, {});
    return;
  }
  const auto answered = [this, &client](const AmqpClient::Event&) { take_answer(client); };
  const auto refused = [this, &client](const AmqpRefusal& error) {
    // One of the exchanges was deleted. The next connection declares it again.
    if (error.code == protocol::ReplyCode::kNotFound) throw AmqpRefusal(error);
    note_refusal(changes_[answered_++], error.what());
    send_batch(client);
  };
  for (sent_ = answered_; sent_ < std::min(changes_.size(), answered_ + kBatch); ++sent_) {
    const LinkBinding& binding = changes_[sent_];
    const protocol::FieldTable arguments(binding.second);
    if (bound_.contains(binding)) {
      client.request(
          protocol::ExchangeUnbind{0, destination_, source_, binding.first, false, arguments},
          answered, refused, AmqpClient::kSideChannel);
    } else {
      client.request(
          protocol::ExchangeBind{0, destination_, source_, binding.first, false, arguments},
          answered, refused, AmqpClient::kSideChannel);
    }
  }
}

void BindingSync::take_answer(AmqpClient& client) {
  LinkBinding& binding = changes_[answered_++];
  if (bound_.erase(binding) == 0) bound_.insert(std::move(binding));
  if (answered_ == sent_) send_batch(client);
}

void BindingSync::note_refusal(const LinkBinding& binding, const std::string& why) {
  if (round_refusal_.empty())
    round_refusal_ = "the upstream refuses the binding with key '" + binding.first + "': " + why;
}

}  // namespace leveret::server
