#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "server/runtime/loop/loop.h"

// The one way to ask another loop and to be answered.
namespace leveret::server {

// Takes the answer to a question. Called once, at any time, with the loop that calls it.
template <typename Result>
using Reply = std::function<void(Loop&, Result)>;

// The result of a question that is asked only to know when it was heard.
struct Done {};

// A reply that runs then(Loop&, result) on the loop `origin`, by mail.
template <typename Result, typename Then>
Reply<Result> reply_to(std::uint16_t origin, Then then) {
  return [origin, then](Loop& from, Result result) {
    from.send(origin, Task([then, result = std::move(result)](Loop& back) { then(back, result); }));
  };
}

// Runs question(Loop&, Reply<Result>) on the loop `to`, and then(Loop&, result) back on `from`.
// Both go by mail, behind what was sent before, also if the two loops are the same.
template <typename Result, typename Question, typename Then>
void ask(Loop& from, std::uint16_t to, Question question, Then then) {
  from.send(to, Task([question, reply = reply_to<Result>(from.index(), then)](Loop& there) {
              question(there, reply);
            }));
}

// Asks several loops; then(Loop&, std::vector<Result>) gets the results in the order they came.
// REQUIRES: there is at least one.
template <typename Result, typename Question, typename Then>
void ask_each(Loop& from, const std::set<std::uint16_t>& loops, Question question, Then then) {
  const auto results = std::make_shared<std::vector<Result>>();
  for (const std::uint16_t to : loops) {
    ask<Result>(from, to, question,
                [results, then, count = loops.size()](Loop& back, const Result& result) {
                  results->push_back(result);
                  if (results->size() == count) then(back, std::move(*results));
                });
  }
}

// Asks every loop but the control loop for list(Loop&); then() gets all rows, on `from`.
template <typename Row, typename List>
void gather(Loop& from, List list, const Reply<std::vector<Row>>& then) {
  using Rows = std::vector<Row>;
  std::set<std::uint16_t> loops;
  for (std::uint16_t i = 0; i < from.loops().count(); ++i) loops.insert(i);
  ask_each<Rows>(
      from, loops, [list](Loop& there, const Reply<Rows>& reply) { reply(there, list(there)); },
      [then](Loop& back, const std::vector<Rows>& parts) {
        Rows all;
        for (const Rows& part : parts) all.insert(all.end(), part.begin(), part.end());
        then(back, std::move(all));
      });
}

// Runs then(Loop&) on `from` when `to` has handled all mail up to now, and its answers have come.
template <typename Then>
void round_trip(Loop& from, std::uint16_t to, Then then) {
  ask<Done>(
      from, to, [](Loop& there, const Reply<Done>& reply) { reply(there, {}); },
      [then](Loop& back, Done) { then(back); });
}

// The same with every loop but the control loop.
template <typename Then>
void round_trip_to_all(Loop& from, Then then) {
  gather<Done>(
      from, [](Loop&) { return std::vector<Done>(); },
      [then](Loop& back, const std::vector<Done>&) { then(back); });
}

}  // namespace leveret::server
