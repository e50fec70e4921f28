#include <utility>

#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/queues/publish/queues_by_loop.h"

namespace leveret::server {

Published IncomingPublish::give_to_commit(RoutedPublish& publish, const Routed& routed,
                                          std::uint64_t seq) {
  Commit own;
  Commit& work = publish.commit != nullptr ? *publish.commit : own;
  work.publishes.push_back({publish.message,
                            {publish.queues->begin(), publish.queues->end()},
                            std::move(publish.claims)});
  if (publish.ledger != nullptr) work.publishes.back().queues.push_back(*publish.ledger);
  const std::size_t places = publish.queues->size();
  if (publish.commit != nullptr && places > 0 &&
      may_be_stored(*publish.message, *publish.queues, routed)) {
    // A delayed copy has a record of its own.
    const std::uint64_t records = routed.delayed && places > 1 ? 2 : 1;
    work.disk_bytes += records * queue::stored_bytes_of(*publish.message) + places * kBytesPerPlace;
  }
  if (!routed.histories.empty()) {
    work.on_decided.emplace_back([routed, message = publish.message](Loop&, bool accepted) {
      if (accepted) routed.remember(message);
    });
  }
  if (publish.queues->size() > 1 && socket_ != nullptr)
    socket_->note_fan_out(publish.queues->size());
  return publish.commit != nullptr ? Published() : commit(std::move(own), seq);
}

Published IncomingPublish::commit(Commit work, std::uint64_t seq) {
  const std::uint16_t here = connection_.loop().index();
  work.from = {connection_.id(), here, terms_.channel, terms_.generation};
  work.seq = seq;
  Published published;
  // A question to the own loop is asked at once.
  const auto start = [&](Loop& loop, const Reply<Done>& reply) {
    work.on_ordered = [reply](Loop& same) { reply(same, {}); };
    published = commit_atomically(loop, std::move(work));
  };
  connection_.ask<Done>(here, start, [](Done) {});
  if (socket_ != nullptr) socket_->note_published(published);
  return published;
}

}  // namespace leveret::server
