#include <map>
#include <memory>
#include <utility>

#include "queue/store/open_record.h"
#include "server/loop/loop.h"
#include "server/queues/dead_letter.h"
#include "server/queues/joint_publish.h"
#include "server/queues/queue_host.h"

// Dead letters that stay in their queue until they can be delivered.
namespace leveret::server {

void DeadLetters::fail(const Letter& letter) {
  QueueHost* source = loop_.find_queue(letter.queue_id);
  if (source != nullptr) source->dead_letter_failed(letter.effect.seq);
}

DeadLetters::Answer DeadLetters::ask(Loop& home, const Letter& letter, const Way& way) {
  Answer answer;
  for (const QueueId& id : way.targets) {
    const QueueHost* host = id.loop == home.index() ? home.find_queue(id) : nullptr;
    if (host == nullptr || !way.leads_to(*host)) continue;
    answer.any = true;
    answer.full |= host->would_refuse(*letter.effect.message);
  }
  return answer;
}

void DeadLetters::move(const Letter& letter) {
  const QueueHost* source = loop_.find_queue(letter.queue_id);
  // It may have been deleted since.
  if (source == nullptr) return;
  // Without one it would go to the default exchange, and perhaps back to where it was rejected.
  if (!source->settings().dead_letter_exchange) return fail(letter);
  // A probe: it is tried again, and must not be its own duplicate then.
  const std::optional<Way> way = find_way(letter, true);
  if (!way) return fail(letter);
  const bool stored = source->identity().store_id != 0 && letter.effect.message->persistent();
  if (stored || has_remote(way->targets)) return move_jointly(letter, *way);
  const Answer answer = ask(loop_, letter, *way);
  if (!answer.any || answer.full) return fail(letter);
  move_here(letter, *way);
}

// Nothing of it is stored where it was.
void DeadLetters::move_here(const Letter& letter, const Way& way) {
  const queue::MessageRef message = copy(letter, way);
  remember(way.histories, message, way.routes);
  queue::store::QueueStore& store = loop_.store();
  const queue::store::OpenRecord record(store, message);
  for (const QueueId& id : way.targets) {
    QueueHost* host = loop_.find_queue(id);
    if (host != nullptr && way.leads_to(*host)) host->publish(message);
  }
  loop_.find_queue(letter.queue_id)->dead_letter_moved(letter.effect.seq);
}

void DeadLetters::move_jointly(const Letter& letter, const Way& way) {
  struct Asked {
    Letter letter;
    Way way;
    std::size_t loops_left = 0;
    Answer answer;
  };
  std::set<std::uint16_t> loops;
  for (const QueueId& id : way.targets) loops.insert(id.loop);
  if (loops.empty()) return fail(letter);
  const auto asked = std::make_shared<Asked>(Asked{letter, way, loops.size(), {}});
  const auto take = [this, asked, number = moving_.begin()](const Answer& answer) {
    asked->answer.any |= answer.any;
    asked->answer.full |= answer.full;
    if (--asked->loops_left > 0) return;
    if (asked->answer.any && !asked->answer.full) {
      return publish_kept_jointly(asked->letter, asked->way, number);
    }
    // That it is dead has its record, too.
    fail(asked->letter);
    moving_.end(number);
  };
  for (const std::uint16_t index : loops) {
    if (index == loop_.index()) {
      take(ask(loop_, letter, way));
      continue;
    }
    loop_.send(index, Task([asked, take, from = loop_.index()](Loop& home) {
                 const Answer answer = ask(home, asked->letter, asked->way);
                 home.send(from, Task([take, answer](Loop&) { take(answer); }));
               }));
  }
}

void DeadLetters::publish_kept_jointly(const Letter& letter, const Way& way, std::uint64_t number) {
  JointLetter joint;
  joint.message = copy(letter, way);
  remember(way.histories, joint.message, way.routes);
  joint.takes = [way](const QueueHost& host) { return way.leads_to(host); };
  joint.moved = [this, number] { moving_.end(number); };
  joint.settle_kept = [this, letter](bool taken) -> std::optional<queue::Effect> {
    QueueHost* source = loop_.find_queue(letter.queue_id);
    if (source == nullptr) return std::nullopt;
    if (!taken) {
      source->dead_letter_failed(letter.effect.seq);
      return std::nullopt;
    }
    return source->dead_letter_moved(letter.effect.seq);
  };
  leave(letter, std::move(joint), way.targets);
}

}  // namespace leveret::server
