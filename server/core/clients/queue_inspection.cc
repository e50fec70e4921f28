#include "server/core/clients/queue_inspection.h"

#include <utility>

#include "config/model/refusals.h"
#include "config/rule/evaluate.h"
#include "server/core/clients/questions.h"

namespace leveret::server {

void inspect_queue(Connection& connection, const ReadableQueue& queue,
                   Callback<InspectedQueue> then) {
  const auto question = [no_queue =
                             config::no_queue_error(queue.name(), connection.client().vhost_name()),
                         id = connection.id()](QueueHost* host, const auto& reply) {
    if (host == nullptr) return reply({no_queue});
    reply({host->check_owner(id), host->stream() != nullptr, host->counts().consumers > 0,
           host->core().consumers().has_exclusive()});
  };
  ask_queue<InspectedQueue>(connection, queue.id(), question, std::move(then));
}

void browse_queue(const Connection& connection, const ReadableQueue& queue,
                  const queue::Cursor& cursor, std::size_t most,
                  Callback<std::optional<BrowsedBatch>> then) {
  using Found = std::optional<BrowsedBatch>;
  const auto question = [id = queue.id(), cursor, most](Loop& home, const Reply<Found>& reply) {
    browse_batch(home, id, cursor, most,
                 [&home, reply](Found found) { reply(home, std::move(found)); });
  };
  ask<Found>(connection.loop(), queue.id().loop, question,
             [then = std::move(then)](Loop&, const Found& found) { then(found); });
}

std::optional<bool> test_browsed(const Connection& connection, const config::rule::Expression& rule,
                                 const queue::Message& message, std::uint64_t* work) {
  config::rule::FieldSource& fields = queues_of(connection.loop()).field_reader().open(message);
  const bool holds = config::rule::holds(rule, fields);
  *work += fields.budget().spent();
  return fields.budget().exceeded() ? std::nullopt : std::optional(holds);
}

}  // namespace leveret::server
