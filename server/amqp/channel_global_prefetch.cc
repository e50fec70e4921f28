#include <algorithm>
#include <utility>
#include <vector>

#include "server/amqp/channel.h"
#include "server/amqp/session.h"
#include "server/queues/queue_host.h"

// The prefetch that all consumers of a channel share: while it is reached, their queues hold them
// back.
namespace leveret::server {

template <typename Function>
void Channel::tell_queue(const Consumer& consumer, Function function) {
  const auto tell = [queue = consumer.queue, id = consumer.id, function](Loop& home) {
    if (QueueHost* host = home.find_queue(queue)) function(*host, id);
  };
  Loop& loop = session_.loop();
  if (consumer.queue.loop == loop.index()) {
    tell(loop);
  } else {
    loop.send(consumer.queue.loop, Task(tell));
  }
}

void Channel::set_global_prefetch(std::uint16_t count) {
  if (count != global_prefetch_) {
    global_prefetch_ = count;
    for (const auto& [key, consumer] : consumers_) {
      tell_queue(*consumer,
                 [count](QueueHost& host, ConsumerId id) { host.set_global_prefetch(id, count); });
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
  std::vector<Consumer*> in_turn;
  for (auto& [key, consumer] : consumers_) in_turn.push_back(consumer.get());
  std::sort(in_turn.begin(), in_turn.end(), [this](const Consumer* a, const Consumer* b) {
    const bool a_waited = a->key > last_served_;
    const bool b_waited = b->key > last_served_;
    return a_waited != b_waited ? a_waited : a->key < b->key;
  });
  const auto is_here = [here = session_.loop().index()](const Consumer* consumer) {
    return consumer->queue.loop == here;
  };
  for (auto at = in_turn.begin(); at != in_turn.end(); ++at) {
    Consumer& consumer = **at;
    if (!pause && consumer.brings_messages && !consumer.returning && !is_here(&consumer) &&
        std::any_of(in_turn.begin(), in_turn.end(), is_here) && !session_.loop().store_is_full()) {
      // The others have had their turn, and wait for their next.
      std::for_each(in_turn.begin(), at, [this](const Consumer* it) { hold_back(*it, true); });
      return offer_room(consumer);
    }
    hold_back(consumer, pause);
    // Its queue may have used up the room at once.
    if (global_paused_ != pause) return;
  }
}

void Channel::hold_back(const Consumer& consumer, bool hold) {
  if (consumer.returning && !hold) return;
  tell_queue(consumer, [hold](QueueHost& host, ConsumerId id) {
    hold ? host.pause(id, kPausedByPrefetch) : host.resume(id, kPausedByPrefetch);
  });
}

// A message by mail would always find that the queues of this loop have taken the room. So they
// wait until this consumer has had its turn.
void Channel::offer_room(Consumer& consumer) {
  global_paused_ = offering_room_ = true;
  consumer.brings_messages = false;
  const auto answered = [to = address()](Loop& loop) {
    Session* session = loop.find_session(to.connection);
    Channel* channel = session == nullptr ? nullptr : session->find_channel(to.channel);
    if (channel == nullptr || channel->generation_ != to.generation) return;
    channel->offering_room_ = false;
    channel->set_global_pause(channel->global_full());
  };
  session_.loop().send(consumer.queue.loop,
                       Task([queue = consumer.queue, id = consumer.id, answered,
                             back = session_.loop().index()](Loop& home) {
                         if (QueueHost* host = home.find_queue(queue)) {
                           // Resumed, it gets one message at once.
                           host->resume(id, kPausedByPrefetch);
                           host->pause(id, kPausedByPrefetch);
                         }
                         home.send(back, Task(answered));
                       }));
}

// The queue gets all that is under way to this consumer back before it sends anything again.
void Channel::return_deliveries(Consumer& consumer) {
  if (std::exchange(consumer.returning, true)) return;
  hold_back(consumer, true);
  const auto returned = [to = address(), key = consumer.key](Loop& loop) {
    Session* session = loop.find_session(to.connection);
    Channel* channel = session == nullptr ? nullptr : session->find_channel(to.channel);
    if (channel == nullptr || channel->generation_ != to.generation) return;
    const auto at = channel->consumers_.find(key);
    if (at == channel->consumers_.end()) return;
    at->second->returning = false;
    if (!channel->global_paused_) channel->hold_back(*at->second, false);
  };
  session_.loop().send(consumer.queue.loop,
                       Task([returned, back = session_.loop().index()](Loop& home) {
                         home.send(back, Task(returned));
                       }));
}

}  // namespace leveret::server
