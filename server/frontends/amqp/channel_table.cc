#include "server/frontends/amqp/channel_table.h"

#include <algorithm>
#include <utility>

#include "server/frontends/amqp/session.h"

namespace leveret::server {

Channel& ChannelTable::open(ChannelId id) {
  auto& slot = channels_[id.value];
  slot = std::make_unique<Channel>(session_, id, ++last_generation_);
  if (session_.is_open()) session_.note_channel(id, /*opened=*/true);
  return *slot;
}

void ChannelTable::remove(ChannelId id) {
  const auto at = channels_.find(id.value);
  if (at == channels_.end()) return;
  // Otherwise release_all() has counted it.
  if (session_.is_open()) session_.note_channel(id, /*opened=*/false);
  Loop& loop = session_.loop();
  loop.send(loop.index(), Task([dead = std::shared_ptr<Channel>(std::move(at->second))](Loop&) {}));
  channels_.erase(at);
}

void ChannelTable::release_all(std::set<std::uint16_t>* loops) {
  // What one channel requeues must not be delivered to the next one, which is about to close too.
  // Each such delivery would count toward the delivery limit.
  for (auto& [number, channel] : channels_) channel->cancel_consumers(loops);
  for (auto& [number, channel] : channels_) {
    channel->return_messages(loops);
    session_.note_channel(channel->id(), /*opened=*/false);
  }
}

std::vector<ChannelState> ChannelTable::report() {
  std::vector<ChannelState> states;
  states.reserve(channels_.size());
  for (const auto& [number, channel] : channels_) states.push_back(channel->report());
  return states;
}

std::vector<ConsumerState> ChannelTable::consumers() const {
  std::vector<ConsumerState> all;
  for (const auto& [number, channel] : channels_) {
    for (const auto& [key, consumer] : channel->consumers().all()) all.push_back(*consumer);
  }
  return all;
}

void ChannelTable::mark_confirms(Channel& channel) {
  confirming_.push_back(channel.address());
  session_.touch_output();
}

void ChannelTable::write_confirms(bool all) {
  for (const ChannelAddress& address : confirming_) {
    if (Channel* channel = find(address)) channel->publisher().write_confirms(all);
  }
  confirming_.clear();
}

void ChannelTable::notify_cancelled(const CancelMail& mail) {
  if (held_notices_) return held_notices_->push_back(mail);
  if (Channel* channel = find(mail.to)) channel->on_consumer_cancelled(mail.consumer);
}

void ChannelTable::release_cancel_notices() {
  if (const auto held = std::exchange(held_notices_, std::nullopt)) {
    for (const CancelMail& mail : *held) notify_cancelled(mail);
  }
}

std::uint64_t ChannelTable::incomplete_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [id, channel] : channels_) bytes += channel->publisher().incomplete_bytes();
  return bytes;
}

bool ChannelTable::are_quiet() const {
  return std::all_of(channels_.begin(), channels_.end(),
                     [](const auto& entry) { return entry.second->is_quiet(); });
}

void ChannelTable::leave_loop() {
  for (const auto& [number, channel] : channels_) channel->consumers().leave_loop();
}

void ChannelTable::join_loop() {
  // The old loop would have written these confirms a moment later.
  for (const auto& [number, channel] : channels_) channel->publisher().mark_confirms();
}

}  // namespace leveret::server
