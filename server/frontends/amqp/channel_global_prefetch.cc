#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/clients/loop_connections.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/queue_host.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/session.h"
#include "server/runtime/loop/ask.h"

// The prefetch that all consumers of a channel share: while it is reached, their queues hold them
// back.
namespace leveret::server {

void Channel::set_global_prefetch(std::uint16_t count) {
  session_.loop().assert_home();
  if (count != global_prefetch_) {
    global_prefetch_ = count;
    for (const auto& [key, consumer] : consumers_.all()) {
      tell_queue(session_.loop(), consumer->queue, [count, id = consumer->id](QueueHost& host) {
        host.set_global_prefetch(id, count);
      });
    }
  }
  update_global_pause();
}

void Channel::update_global_pause() {
  const bool full = global_full();
  if (full != global_paused_ && !offering_room_) set_global_pause(full);
}

void Channel::set_global_pause(bool pause) {
  global_paused_ = pause;
  // RabbitMQ holds no-ack consumers back, too. Whoever was served last is resumed last, so that one
  // queue does not take all the room.
  std::vector<ChannelConsumer*> in_turn;
  for (auto& [key, consumer] : consumers_.all())
    in_turn.push_back(static_cast<ChannelConsumer*>(consumer.get()));
  std::sort(in_turn.begin(), in_turn.end(),
            [this](const ChannelConsumer* a, const ChannelConsumer* b) {
              const bool a_waited = a->key > last_served_;
              const bool b_waited = b->key > last_served_;
              return a_waited != b_waited ? a_waited : a->key < b->key;
            });
  const auto is_here = [here = session_.loop().index()](const ChannelConsumer* consumer) {
    return consumer->queue.loop == here;
  };
  for (auto at = in_turn.begin(); at != in_turn.end(); ++at) {
    ChannelConsumer& consumer = **at;
    if (!pause && consumer.brings_messages && !consumer.returning && !is_here(&consumer) &&
        std::any_of(in_turn.begin(), in_turn.end(), is_here) && !store_is_full(session_.loop())) {
      // The others have had their turn, and wait for their next.
      std::for_each(in_turn.begin(), at,
                    [this](const ChannelConsumer* it) { hold_back(*it, true); });
      return offer_room(consumer);
    }
    hold_back(consumer, pause);
    // The consumer's queue may have used up the room at once.
    if (global_paused_ != pause) return;
  }
}

void Channel::hold_back(const ChannelConsumer& consumer, bool hold) {
  if (hold || !consumer.returning) consumers_.set_paused(consumer, hold);
}

// A message by mail would always find that the queues of this loop have taken the room. So they
// wait until this consumer has had its turn.
void Channel::offer_room(ChannelConsumer& consumer) {
  global_paused_ = offering_room_ = true;
  consumer.brings_messages = false;
  const auto answered = [to = address()](Loop& loop) {
    Channel* channel = find_channel(loop, to);
    if (channel == nullptr) return;
    channel->offering_room_ = false;
    channel->set_global_pause(channel->global_full());
  };
  tell_queue(session_.loop(), consumer.queue, [id = consumer.id](QueueHost& host) {
    // A consumer that is resumed gets one message at once.
    host.resume(id, kPausedByPrefetch);
    host.pause(id, kPausedByPrefetch);
  });
  round_trip(session_.loop(), consumer.queue.loop, answered);
}

// The queue gets all that is under way to this consumer back before it sends anything again.
void Channel::return_deliveries(ChannelConsumer& consumer) {
  if (std::exchange(consumer.returning, true)) return;
  hold_back(consumer, true);
  const auto returned = [to = address(), key = consumer.key](Loop& loop) {
    Channel* channel = find_channel(loop, to);
    if (channel == nullptr) return;
    auto* same = static_cast<ChannelConsumer*>(channel->consumers_.find(key));
    if (same == nullptr) return;
    same->returning = false;
    if (!channel->global_paused_) channel->hold_back(*same, false);
  };
  round_trip(session_.loop(), consumer.queue.loop, returned);
}

}  // namespace leveret::server
