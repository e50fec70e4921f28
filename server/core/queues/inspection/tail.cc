#include "server/core/queues/inspection/tail.h"

#include <algorithm>

#include "protocol/utf8.h"
#include "server/core/queues/inspection/vhost_observers.h"

namespace leveret::server {
namespace {

// What a message costs because it cannot use a cached route.
constexpr std::int64_t kTailWorkPerMessage = 500;
// What a sample counts in addition to its properties, its body and its queue names.
constexpr std::size_t kTailBytesPerSample = 1024;

bool was_forwarded_to(const std::string& name, const exchange::RouteTables& tables,
                      const exchange::RouteEvents& events) {
  const exchange::ExchangeSlot* slot = events.empty() ? nullptr : tables.exchange_slots.find(name);
  return slot != nullptr &&
         std::any_of(events.begin(), events.end(),
                     [slot](const exchange::RouteEvent& it) { return it.exchange == *slot; });
}

TailSample make_tail_sample(const exchange::RouteRequest& request,
                            const std::vector<QueueId>& queues, const QueueNames& names) {
  TailSample sample;
  sample.exchange = request.exchange;
  sample.routing_key = request.routing_key;
  sample.properties = request.properties;
  sample.body_start =
      request.body.substr(0, protocol::utf8_cut(request.body, TailSample::kBodyBytesMax));
  sample.body_bytes = request.body.size();
  sample.queue_count = queues.size();
  for (const QueueId& id : queues) {
    if (sample.queues.size() == TailSample::kQueueNamesMax) break;
    if (const std::string_view name = names.find(id); !name.empty()) {
      sample.queues.emplace_back(name);
    } else {
      // Of the hidden queues, only those for delays are on routes.
      sample.delayed = true;
      --sample.queue_count;
    }
  }
  std::sort(sample.queues.begin(), sample.queues.end());
  return sample;
}

std::int64_t tail_sample_bytes(const TailSample& sample) {
  std::size_t bytes = kTailBytesPerSample + sample.properties.size() + sample.body_start.size();
  for (const std::string& name : sample.queues) bytes += sizeof(std::string) + name.size();
  return static_cast<std::int64_t>(bytes);
}

}  // namespace

bool Tail::offer(Loop& loop, const VhostView& vhost, const exchange::RouteRequest& request,
                 const std::vector<QueueId>& queues) {
  const std::string& name = filter_.exchange;
  if (request.exchange != name &&
      !was_forwarded_to(name, vhost.routes->tables(), routes_of(loop).router().events()))
    return false;
  const std::int64_t work_max = work_left_;
  if (work_max <= 0 || bytes_left_ <= 0) {
    if (!skipped_) skipped_ = true;
    return false;
  }
  work_left_ -= kTailWorkPerMessage;
  const auto info = vhost.routes->find_exchange(name);
  const bool has_topic = info && has_topics(info->type);
  // This comes before the rule. Otherwise the use of the allowance would reveal forbidden content.
  if (has_topic && filter_.rights &&
      !filter_.rights->allows_topic(config::Access::kRead, name, request.routing_key))
    return false;
  if (filter_.rule && !passes_rule(vhost, request, work_max)) return true;
  TailSample sample = make_tail_sample(request, queues, vhost.observers->queue_names);
  sample.wall_ms = loop.wall_ms();
  sample.has_topic = has_topic;
  bytes_left_ -= tail_sample_bytes(sample);
  loop.send(loop.loops().control_index(),
            Task([self = shared_from_this(), taken = std::move(sample)](Loop&) {
              self->samples_.push_back(taken);
            }));
  return true;
}

bool Tail::passes_rule(const VhostView& vhost, const exchange::RouteRequest& request,
                       std::int64_t work_max) {
  config::rule::FieldSource& fields = vhost.observers->field_reader.open_request(request);
  fields.budget() = config::rule::WorkBudget(static_cast<std::uint64_t>(work_max));
  const bool holds = config::rule::holds(*filter_.rule, fields);
  work_left_ -= static_cast<std::int64_t>(fields.budget().spent());
  if (!fields.budget().exceeded()) return holds;
  skipped_ = true;
  return false;
}

bool Tail::renew(std::int64_t bytes, std::int64_t work) {
  bytes_left_ = bytes;
  // One large message can overdraw the work. The debt stays, so that the average keeps the limit.
  work_left_ = work + std::min<std::int64_t>(work_left_, 0);
  return skipped_.exchange(false);
}

bool show_to_tails(Loop& loop, const VhostView& vhost, const exchange::RouteRequest& request,
                   const std::vector<QueueId>& queues) {
  bool wants_more = false;
  for (const auto& tail : vhost.observers->tails)
    wants_more |= tail->offer(loop, vhost, request, queues);
  return wants_more;
}

}  // namespace leveret::server
