#include <cstddef>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"

// When a session writes, and who may go on afterwards.
namespace leveret::server {

void Session::mark_confirms(Channel& channel) {
  loop_->assert_home();
  confirming_.push_back(channel.address());
  touch_output();
}

void Session::write_confirms(bool all) {
  const std::size_t size_before = output_.size();
  for (const ChannelAddress& address : confirming_) {
    if (Channel* channel = find_channel(address)) channel->publisher().write_confirms(all);
  }
  confirming_.clear();
  output_.note_unasked(size_before);
}

void Session::flush() {
  loop_->assert_home();
  dirty_ = false;
  if (has_ended()) return;
  write_confirms(!client_.loses_early_confirms);
  write_output();
  if (is_moving()) try_move();
}

bool Session::try_write() {
  if (output_.waits_for_socket()) return true;
  // What an answer relies on is written before it.
  TurnJournal& journal = journal_of(*loop_);
  if (journal.write()) output_.rely_on_journal(false);
  if (output_.relies_on_journal()) {
    journal.when_written([id = id_](Loop& loop) {
      if (Session* session = sessions_of(loop).find(id)) session->touch_output();
    });
    return true;
  }
  const Transport::Result written = output_.write(*transport_);
  if (written.bytes > 0) {
    last_write_ = loop_->now();
    sent_ = {sent_.bytes + written.bytes, sent_.times + 1};
    sessions_of(*loop_).tally().totals.sockets += {0, 0, written.bytes, 1};
  }
  return written.status != Transport::Status::kLost;
}

// Output is written at once while the socket takes it, so that a fast consumer is never paused. An
// error is met again, and handled, at the end of the turn: here a queue is in the middle of a
// command.
void Session::write_early() {
  try_write();
  output_.review_limit();
  // One queue may go on delivering for a long time, and the process may be paused meanwhile.
  queues_of(*loop_).check_lease();
}

void Session::write_output() {
  if (!try_write()) return end("connection lost");
  const ClientOutput::Drained drained = output_.drained();
  if (drained.requests) go_on_later();
  resume_reading();
  for (const auto& [queue, consumer] : drained.consumers) {
    if (QueueHost* host = queues_of(*loop_).find(queue)) host->resume(consumer, kPausedByOutput);
  }
  output_.pay_credits([this](const CreditMail& credit) { loop_->send(credit.queue.loop, credit); });
}

}  // namespace leveret::server
