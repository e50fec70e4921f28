#include "server/core/queues/transient_handover.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

queue::TransientCounts count_for_handover(QueueHost& host) {
  if (host.identity().store_id == 0 || host.stream() != nullptr) return {};
  return host.core().storage().count_transient();
}

queue::Effect handover_append(const queue::Entry& entry) {
  queue::Effect append;
  append.kind = queue::Effect::Kind::kAppend;
  append.seq = entry.seq;
  append.message = entry.message;
  append.published_at = entry.published_at;
  append.delivery_count = entry.delivery_count;
  append.redelivered = entry.redelivered;
  return append;
}

// The queue is not told of these records, so it must not change afterwards.
void store_transient_messages(Loop& home, QueueHost& host, std::uint64_t limit_bytes) {
  constexpr std::uint64_t kWriteBytes = std::uint64_t{256} * 1024;
  const queue::TransientCounts all = count_for_handover(host);
  if (all.messages == 0) return;
  queue::TransientCounts appended;
  queue::TransientCounts written;
  const auto write = [&] {
    if (!journal_of(home).write()) return false;
    written = appended;
    return true;
  };
  bool is_over_limit = false;
  const auto append = [&](const queue::Entry& entry) {
    const std::uint64_t bytes = appended.bytes + queue::memory_of(*entry.message);
    // The plan has used the estimate, so a queue whose estimate fits keeps everything.
    is_over_limit = all.bytes > limit_bytes && bytes > limit_bytes;
    if (is_over_limit) return false;
    store_of(home).append(host.store_key(), handover_append(entry));
    appended = {appended.messages + 1, bytes};
    return appended.bytes - written.bytes < kWriteBytes || write();
  };
  // The last acks are written first, in case the disk has no space for the messages.
  if (write()) host.core().storage().visit_transient(*store_of(home).page_reader(), append);
  write();
  if (written.messages == all.messages) return;
  discard(host,
          {.count = all.messages - written.messages,
           .because = is_over_limit
                          ? "the leader stopped with more transient messages than a handover keeps"
                          : "the leader stopped, and could not store its transient messages"});
  host.report_discards();
}

// A dead letter or a delayed message on its way to another loop is in no queue. Its arrival can
// push out another one on a loop that has just answered, so one quiet round is not enough.
void await_moving_letters(Loop& control, MonotonicMs deadline, bool was_quiet, const Task& then) {
  const auto list_if_moving = [](Loop& home) {
    return std::vector<Done>(queues_of(home).dead_letters().any_moving() ? 1 : 0);
  };
  gather<Done>(control, list_if_moving, [=](Loop& back, const std::vector<Done>& moving) {
    if ((was_quiet && moving.empty()) || back.now() >= deadline) return then(back);
    back.call_at(back.now() + 1, [deadline, then, is_quiet = moving.empty()](Loop& same) {
      await_moving_letters(same, deadline, is_quiet, then);
    });
  });
}

void store_when_loops_close(Loop& control, const HandoverPlan& plan, const Task& then) {
  if (plan.all.messages > 0) {
    log_of(LogArea::kCluster)
        .info("storing {} of {} transient messages for the next leader",
              plan.all.messages - plan.dropped, plan.all.messages);
  }
  const auto prepare = [limit_bytes = plan.bytes_per_queue](Loop& home) {
    queues_of(home).note_handover();
    // This follows the last delivery marks, which would undo the redelivered flags of the records.
    home.at(Step::kCloseQueues, [&home, limit_bytes] {
      queues_of(home).for_each(
          [&](QueueHost& host) { store_transient_messages(home, host, limit_bytes); });
    });
    return std::vector<Done>();
  };
  gather<Done>(control, prepare, [then](Loop& back, const std::vector<Done>&) { then(back); });
}

}  // namespace

HandoverPlan share_handover_limit(std::vector<queue::TransientCounts> queues,
                                  std::uint64_t limit_bytes) {
  std::ranges::sort(queues, {}, &queue::TransientCounts::bytes);
  HandoverPlan plan;
  std::size_t queues_left = queues.size();
  for (const queue::TransientCounts& counts : queues) {
    if (plan.dropped == 0) {
      const std::uint64_t share = (limit_bytes - plan.all.bytes) / queues_left--;
      if (counts.bytes > share) plan.bytes_per_queue = share;
    }
    if (counts.bytes > plan.bytes_per_queue) {
      const std::uint64_t average_bytes = (counts.bytes + counts.messages - 1) / counts.messages;
      plan.dropped += counts.messages - plan.bytes_per_queue / average_bytes;
    }
    plan.all.messages += counts.messages;
    plan.all.bytes += counts.bytes;
  }
  return plan;
}

void plan_handover(Loop& control, std::uint64_t limit_bytes, const Reply<HandoverPlan>& then) {
  using List = std::vector<queue::TransientCounts>;
  const auto count = [](Loop& home) {
    List queues;
    queues_of(home).for_each([&queues](QueueHost& host) {
      if (const auto counts = count_for_handover(host); counts.messages > 0)
        queues.push_back(counts);
    });
    return queues;
  };
  gather<queue::TransientCounts>(control, count, [limit_bytes, then](Loop& back, List queues) {
    then(back, share_handover_limit(std::move(queues), limit_bytes));
  });
}

void keep_transient_messages(Loop& control, std::uint64_t limit_bytes, const Task& then) {
  // On a full disk, dead letters stay on their way.
  constexpr MonotonicMs kPatienceMs = 5000;
  await_moving_letters(control, control.now() + kPatienceMs, /*was_quiet=*/false, [=](Loop& quiet) {
    plan_handover(quiet, limit_bytes, [then](Loop& back, const HandoverPlan& plan) {
      store_when_loops_close(back, plan, then);
    });
  });
}

}  // namespace leveret::server
