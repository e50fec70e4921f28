#pragma once

#include <utility>

#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/session.h"
#include "server/runtime/loop/ask.h"

// Session::ask() for the two that are asked most.
namespace leveret::server {

// question(Control&, Reply<Result>) runs on the control loop.
template <typename Result, typename Question, typename Then>
void ask_control(Session& session, Question question, Then then) {
  const auto there = [question](Loop& home, const Reply<Result>& reply) {
    question(home.part<Control>(), reply);
  };
  session.ask<Result>(session.loop().loops().control_index(), there, then);
}

// question(QueueHost*, reply) runs on the queue's loop, with null if the queue is gone, and calls
// reply(result) there, at once or later. `then`: with or without an orphan behind it.
template <typename Result, typename Question, typename... Then>
void ask_queue(Session& session, const QueueId& queue, Question question, Then... then) {
  const auto there = [queue, question](Loop& home, const auto& reply) {
    question(queues_of(home).find(queue),
             [&home, reply](Result result) { reply(home, std::move(result)); });
  };
  session.ask<Result>(queue.loop, there, then...);
}

}  // namespace leveret::server
