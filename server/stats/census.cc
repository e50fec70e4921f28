#include "server/stats/census.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <optional>
#include <sys/resource.h>
#include <sys/stat.h>
#include <utility>

#include "server/amqp/channel.h"
#include "server/amqp/session.h"
#include "server/durability/turn_journal.h"
#include "server/loop/call.h"
#include "server/process/memory.h"
#include "server/queues/home_queues.h"

namespace leveret::server {
namespace {

// Runs visit(item) on the loop for each; its result is how many objects that was.
template <typename Item, typename Visit>
void visit_in_batches(Loop& loop, const std::vector<Item>& items, Visit visit) {
  constexpr std::size_t kBatch = 256;
  for (std::size_t at = 0; at < items.size();) {
    call_on(loop, [&](Loop&) {
      for (std::size_t done = 0; at < items.size() && done < kBatch; ++at) done += visit(items[at]);
    });
  }
}

std::uint64_t open_descriptors() {
  constexpr const char* kFolder = "/proc/self/fd";
  // Linux has their number there since 6.2.
  struct stat folder {};
  if (::stat(kFolder, &folder) == 0 && folder.st_size > 0)
    return static_cast<std::uint64_t>(folder.st_size);
  std::error_code error;
  return static_cast<std::uint64_t>(
      std::distance(std::filesystem::directory_iterator(kFolder, error), {}));
}

bool stands_before(const auto& a, const auto& b) {
  return std::tie(a.vhost, a.name) < std::tie(b.vhost, b.name);
}

// What comes into a queue is counted at its exchange already.
Counts without_publishes(Counts of_queue) {
  of_queue[Count::kPublish] = 0;
  return of_queue;
}

}  // namespace

QueueRows::QueueRows(Node& node, const Selection& which) {
  call_on(node.loops.control(),
          [&](Loop& loop) { listed_ = list_queues(loop.part<Control>(), which); });
  std::vector<std::reference_wrapper<const ListedQueue>> sorted(listed_.begin(), listed_.end());
  std::sort(sorted.begin(), sorted.end(), [](const ListedQueue& a, const ListedQueue& b) {
    return stands_before(a.definition, b.definition);
  });
  reserve(sorted.size());
  std::map<std::uint16_t, std::vector<QueueRow*>> by_loop;
  for (const ListedQueue& queue : sorted)
    by_loop[queue.id.loop].push_back(&emplace_back(QueueRow{queue}));
  for (const auto& [index, rows] : by_loop) {
    Loop& home = node.loops.at(index);
    visit_in_batches(home, rows, [&home](QueueRow* row) {
      if (QueueHost* host = queues_of(home).find(row->listed.id)) row->state = host->report();
      return 1U;
    });
  }
}

std::unordered_map<QueueId, const QueueRow*> QueueRows::by_id() const {
  std::unordered_map<QueueId, const QueueRow*> all(size());
  for (const QueueRow& row : *this) all.emplace(row.listed.id, &row);
  return all;
}

std::vector<SessionState> session_states(Node& node) {
  std::vector<SessionState> all;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    Loop& home = node.loops.at(i);
    std::vector<ConnectionId> ids;
    call_on(home, [&](Loop&) { ids = sessions_of(home).ids(); });
    all.reserve(all.size() + ids.size());
    visit_in_batches(home, ids, [&](ConnectionId id) {
      Session* session = sessions_of(home).find(id);
      std::optional<SessionState> state = session == nullptr ? std::nullopt : session->report();
      return 1 + (state ? all.emplace_back(std::move(*state)).channels.size() : 0);
    });
    call_on(home, [](Loop& there) { sessions_of(there).tally().tell_exchanges(there); });
  }
  for (SessionState& session : all) {
    session.name = session.peer.name();
    std::sort(session.channels.begin(), session.channels.end(),
              [](const auto& a, const auto& b) { return a.number < b.number; });
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.name, a.id) < std::tie(b.name, b.id);
  });
  all.erase(std::unique(all.begin(), all.end(),
                        [](const auto& a, const auto& b) { return a.id == b.id; }),
            all.end());
  return all;
}

std::vector<ListedExchange> exchange_rows(Node& node, const Selection& which) {
  std::vector<ListedExchange> all;
  call_on(node.loops.control(),
          [&](Loop& loop) { all = list_exchanges(loop.part<Control>(), which); });
  return all;
}

std::vector<ListedBinding> binding_rows(Node& node, const Selection& which, BindingEnd end) {
  std::vector<ListedBinding> all;
  call_on(node.loops.control(),
          [&](Loop& loop) { all = list_bindings(loop.part<Control>(), which, end); });
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.vhost != b.vhost ? a.vhost < b.vhost : a.identity() < b.identity();
  });
  return all;
}

Alarms::State alarm_state(Node& node) {
  Alarms::State state;
  call_on(node.loops.control(), [&](Loop&) { state = node.alarms.state(); });
  return state;
}

std::vector<BriefVisit> brief_visits(const Node& node) {
  std::vector<BriefVisit> all;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [&](Loop& loop) {
      const auto& some = sessions_of(loop).tally().brief_visits;
      all.insert(all.end(), some.begin(), some.end());
    });
  }
  return all;
}

std::uint32_t ConsumerRow::unacked() const {
  const auto& all = queue->state.unacked_by_consumer;
  const auto at = std::lower_bound(all.begin(), all.end(), std::pair(consumer->id, 0U));
  return at != all.end() && at->first == consumer->id ? at->second : 0;
}

std::vector<ConsumerRow> consumer_rows(const std::vector<SessionState>& sessions,
                                       const QueueRows& queues) {
  const auto by_id = queues.by_id();
  std::vector<ConsumerRow> rows;
  for (const SessionState& session : sessions) {
    for (const ChannelState& channel : session.channels) {
      for (const ConsumerState& consumer : channel.consumers) {
        const auto queue = by_id.find(consumer.queue);
        if (queue != by_id.end()) rows.push_back({&session, &channel, &consumer, queue->second});
      }
    }
  }
  return rows;
}

std::vector<HeldMessage> held_messages(Node& node, const std::vector<SessionState>& sessions,
                                       const QueueId& queue, std::size_t most) {
  std::vector<HeldMessage> all;
  const auto collect = [&](Loop& home, const SessionState& session, const ChannelState& state) {
    const Channel* channel = sessions_of(home).find_channel(
        {session.id, home.index(), ChannelId(state.number), state.generation});
    if (channel == nullptr) return;
    channel->unacked().find_oldest(
        [&, end = all.size() + most](const UnackedDeliveries::Entry& entry) {
          if (entry.queue != queue) return false;
          const auto consumer =
              std::find_if(state.consumers.begin(), state.consumers.end(),
                           [&](const ConsumerState& it) { return it.key == entry.consumer; });
          all.push_back({&session, state.number,
                         consumer == state.consumers.end() ? "" : consumer->tag, entry.tag,
                         entry.seq, static_cast<std::uint32_t>(home.now()) - entry.delivered_at});
          return all.size() == end;
        });
  };
  for (const SessionState& session : sessions) {
    for (const ChannelState& channel : session.channels) {
      if (channel.counts[Count::kUnacked] == 0 ||
          (all.size() == most && channel.oldest_unacked_ms < all.back().held_ms))
        continue;
      call_on(node.loops.at(session.loop), [&](Loop& home) { collect(home, session, channel); });
      std::stable_sort(all.begin(), all.end(),
                       [](const auto& a, const auto& b) { return a.held_ms > b.held_ms; });
      all.resize(std::min(all.size(), most));
    }
  }
  return all;
}

NodeState::NodeState(Node& node) : alarms(alarm_state(node)), sync_times(node.store.sync_times()) {
  call_on(node.loops.control(), [this](Loop& loop) { counts = loop.part<Control>().churn; });
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [this](Loop& loop) {
      const SessionTotals& part = sessions_of(loop).tally().totals;
      sessions.published += part.published;
      sessions.published_for_confirm += part.published_for_confirm;
      sessions.sizes += part.sizes;
      counts += part.churn;
      for (std::size_t type = 0; type < queues.size(); ++type)
        queues[type] += queues_of(loop).totals()[type];
      confirm_times += journal_of(loop).confirm_times();
    });
  }
  const auto journal = node.store.store().journal().counters();
  counts[NodeCount::kWrites] = journal.writes;
  counts[NodeCount::kWrittenBytes] = journal.bytes;
  counts[NodeCount::kSyncs] = sync_times.count();
  counts[NodeCount::kSyncMicroseconds] = sync_times.sum;
  counts[NodeCount::kMemory] = resident_memory();
  message_memory = static_cast<std::uint64_t>(std::clamp<std::int64_t>(
      queue::Message::bytes_alive(), 0, Figure(NodeCount::kMemory).of(counts)));
  if (const auto space = node.store.disk().space()) counts[NodeCount::kDiskFree] = space->free;
  counts[NodeCount::kDescriptors] = open_descriptors();
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  descriptors_max = limit.rlim_cur;
}

Counts Census::total() const {
  Counts sum = node.sessions.published;
  for (const QueueTotals& of_type : node.queues) sum += without_publishes(of_type.counts);
  for (const QueueRow& queue : queues) {
    for (const Count depth : {Count::kReady, Count::kUnacked})
      sum[depth] += queue.state.counts[depth];
  }
  return sum;
}

std::map<std::string, Counts> Census::by_vhost() const {
  std::map<std::string, Counts> sums;
  for (const ListedExchange& exchange : exchanges)
    sums[exchange.definition.vhost] += exchange.counts;
  for (const QueueRow& queue : queues) sums[queue.vhost()] += without_publishes(queue.state.counts);
  for (const SessionState& session : sessions) sums[session.vhost] += session.counts;
  return sums;
}

}  // namespace leveret::server
