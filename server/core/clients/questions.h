#pragma once

#include <utility>

#include "server/core/clients/connection.h"
#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/loop/ask.h"

// Connection::ask() for the control loop and for a queue.
namespace leveret::server {

// question(Control&, Reply<Result>) runs on the control loop.
template <typename Result, typename Question, typename Then>
void ask_control(Connection& connection, Question question, Then then) {
  const auto there = [question, user = connection.client().user()](Loop& home,
                                                                   const Reply<Result>& reply) {
    auto& control = home.part<Control>();
    const Turn::Acting acting(control.turn, user);
    question(control, reply);
  };
  connection.ask<Result>(connection.loop().loops().control_index(), there, then);
}

// question(QueueHost*, reply) runs on the queue's loop, with null if the queue is gone, and calls
// reply(result) there, at once or later. `then`: with or without an orphan behind it.
template <typename Result, typename Question, typename... Then>
void ask_queue(Connection& connection, const QueueId& queue, Question question, Then... then) {
  const auto there = [queue, question](Loop& home, const auto& reply) {
    question(queues_of(home).find(queue),
             [&home, reply](Result result) { reply(home, std::move(result)); });
  };
  connection.ask<Result>(queue.loop, there, then...);
}

}  // namespace leveret::server
