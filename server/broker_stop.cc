#include <algorithm>
#include <cstdlib>
#include <spdlog/spdlog.h>

#include "server/broker.h"
#include "server/core/clients/client_drain.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/inspection/balance_check.h"
#include "server/core/queues/transient_handover.h"
#include "server/links/federation/federation_links.h"
#include "server/links/shovels/shovels.h"
#include "server/management/ui/texts.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"
#include "server/runtime/process/service_notice.h"
#include "server/sockets.h"

namespace leveret::server {

namespace {

// With the default drain and the wait for confirms, these stay below Docker's ten seconds.
constexpr MonotonicMs kLinksStopMs = 2500;
constexpr MonotonicMs kLastShovelsMinMs = 500;
// Clients have this long to answer connection.close. During a handover, all others wait for them.
constexpr MonotonicMs kCloseAnswerMs = 500;
constexpr MonotonicMs kHandoverCloseAnswerMs = 100;

}  // namespace

void Broker::stop_for_handover() {
  control_loop().post([this](Loop&) {
    hands_over_ = true;
    begin_drain();
  });
}

void Broker::skip_drain() {
  control_loop().post([this](Loop&) {
    skips_waits_ = true;
    request_stop();
  });
}

void Broker::drain_follower(const std::string& node, const Reply<Done>& reply) {
  const auto drain = std::make_shared<ClientDrain>(control_loop(), node, handover_limit_bytes());
  drain->finish_jobs(configuration_.settings.drain_ms, [this, &steps = *drain, reply] {
    steps.finish_publishes([this, &steps, reply] {
      steps.close(kCloseAnswerMs, [this, reply] { reply(control_loop(), {}); });
    });
  });
}

std::uint64_t Broker::handover_limit_bytes() const {
  constexpr std::uint64_t kDefaultBytesMax = std::uint64_t{256} << 20;
  const config::Settings& settings = configuration_.settings;
  // The next leader reads these messages into memory, like the rest of the journal.
  std::uint64_t limit =
      std::min(kDefaultBytesMax, plan_memory(settings.limits, available_memory()).journal);
  if (settings.cluster) limit = settings.cluster->handover_limit_bytes.value_or(limit);
  // They are written to the log, to the journal, and then perhaps to pages.
  const auto space = store_->disk().space();
  // A few messages must not keep a leader on a full disk, so they may borrow from its reserve.
  return space ? std::min(limit, std::max(space->free / 3, space->lendable / 16)) : limit;
}

void Broker::check_handover(const Reply<std::string>& reply) {
  if (const std::string loss = shovels_->endangered_backlog(); !loss.empty())
    return reply(control_loop(), "in a handover, " + loss);
  const std::uint64_t limit = handover_limit_bytes();
  plan_handover(control_loop(), limit, [limit, reply](Loop& loop, const HandoverPlan& plan) {
    if (plan.dropped == 0) return reply(loop, "");
    reply(loop, fmt::format("a handover would drop about {} of {} transient messages: they take "
                            "{}, but cluster.handover_limit and the free disk space allow {}",
                            plan.dropped, plan.all.messages, bytes_text(plan.all.bytes),
                            bytes_text(limit)));
  });
}

void Broker::send_clients_away() {
  const auto error = protocol::make_error(protocol::ReplyCode::kConnectionForced,
                                          "this node does not lead the cluster any more");
  for (std::uint16_t i = 0; i < loops_.count(); ++i) {
    loops_.at(i).post([error](Loop& loop) { connections_of(loop).interrupt_all(error); });
  }
}

void Broker::announce_stop() {
  if (drain_) return;
  drain_ = std::make_shared<ClientDrain>(control_loop(), std::nullopt,
                                         in_cluster() && store_ ? handover_limit_bytes() : 0);
  if (!hands_over_) notify_systemd_of_stop(configuration_.settings.drain_ms);
  if (sockets_) sockets_->stop();
}

void Broker::begin_drain() {
  if (drain_) return;
  announce_stop();
  drain_->finish_jobs(configuration_.settings.drain_ms, [this] { request_stop(); });
}

void Broker::request_stop() {
  if (loops_.stopping()) return;
  announce_stop();
  if (replication_.on_stopping) replication_.on_stopping();
  loops_.begin_stopping();
  if (const std::string loss = shovels_->endangered_backlog(); !loss.empty())
    spdlog::warn("{}", loss);
  // A shovel with a local source is a consumer, so it runs for as long as publishers get confirms.
  // A cluster hands its transient messages over, and its clients would wait for a slow shovel.
  const bool stops_all = in_cluster() || exit_code_ != 0;
  stops_all ? shovels_->set_running(false) : shovels_->keep_only_local_sources();
  federation_->set_running(false);
  const MonotonicMs deadline = control_loop().now() + kLinksStopMs;
  const auto have_ended = [this] { return !shovels_->any_ending() && !federation_->any_ending(); };
  wait_for_links(have_ended, deadline, [this, deadline] {
    if (exit_code_ != 0) return stop_last_shovels(deadline);
    drain_->finish_publishes([this, deadline] { stop_last_shovels(deadline); });
  });
}

void Broker::wait_for_links(const std::function<bool()>& have_ended, MonotonicMs deadline,
                            const std::function<void()>& then) {
  constexpr MonotonicMs kPollMs = 2;
  const MonotonicMs now = control_loop().now();
  if (have_ended() || now >= deadline || skips_waits_) return then();
  control_loop().call_at(now + kPollMs,
                         [=, this](Loop&) { wait_for_links(have_ended, deadline, then); });
}

void Broker::stop_last_shovels(MonotonicMs deadline) {
  last_shovels_ = shovels_->list();
  if (last_shovels_.empty()) return close_connections();
  shovels_->set_running(false);
  // Consumers get the last messages that shovels publish here. The wait is short, because
  // publishers without confirms do not notice that they are no longer read.
  constexpr MonotonicMs kClientsWaitMs = 20;
  const auto local_ones_have_ended = [this] {
    return std::ranges::all_of(last_shovels_, [](const auto& shovel) {
      return shovel->has_ended() || !shovel->has_local_destination();
    });
  };
  wait_for_links(local_ones_have_ended, control_loop().now() + kClientsWaitMs, [=, this] {
    loops_.send_to_all(control_loop(), [](Loop& loop) {
      connections_of(loop).interrupt_clients(shutdown_error());
    });
    wait_for_links([this] { return std::ranges::all_of(last_shovels_, &Shovel::has_ended); },
                   std::max(deadline, control_loop().now() + kLastShovelsMinMs),
                   [this] { close_connections(); });
  });
}

void Broker::close_connections() {
  closes_connections_ = true;
  if (in_cluster())
    loops_.send_to_all(control_loop(), [](Loop& loop) { queues_of(loop).freeze(); });
  const auto closed = [this] {
    shut_down_in_order_ = true;
    if (replication_.on_closed) replication_.on_closed();
    if (!in_cluster() || exit_code_ != 0) return finish_stop();
    keep_transient_messages(control_loop(), handover_limit_bytes(),
                            [this](Loop&) { finish_stop(); });
  };
  drain_->close(hands_over_ ? kHandoverCloseAnswerMs : kCloseAnswerMs,
                [this, closed] { drain_->requeue_unsent(closed); });
}

void Broker::finish_stop() {
  const char* wanted = std::getenv("LEVERET_CHECK_BALANCE");
  if (wanted == nullptr || std::string_view(wanted) != "1" || exit_code_ != 0 || hands_over_)
    return control_loop().stop();
  const auto checked = [this, left = std::make_shared<std::size_t>(loops_.count())](
                           const std::vector<Imbalance>& found) {
    for (const Imbalance& it : found) spdlog::error("{}", it.text());
    // A full disk delays mail, but not post().
    control_loop().post([left](Loop& loop) {
      if (--*left == 0) loop.stop();
    });
  };
  for (std::uint16_t i = 0; i < loops_.count(); ++i)
    loops_.at(i).post([checked](Loop& loop) { check_balance(loop, checked); });
}

}  // namespace leveret::server
