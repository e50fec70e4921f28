#include "server/links/federation/federation_link.h"

#include <algorithm>
#include <fmt/format.h>
#include <functional>
#include <string_view>
#include <utility>

#include "server/core/events/lifecycle_events.h"
#include "server/links/federation/exchange_source.h"
#include "server/links/federation/queue_source.h"

namespace leveret::server {
namespace {

config::ShovelSettings federation_ends(const LinkPlan& plan) {
  config::ShovelSettings ends;
  ends.prefetch = plan.settings().prefetch;
  ends.reconnect_delay = std::max(plan.settings().reconnect_delay, std::chrono::milliseconds(50));
  ends.source.uris = plan.settings().uris;
  Url& here = ends.destination.uris.emplace_back();
  here.scheme = "amqp";
  here.path = "/" + percent_encode(plan.vhost);
  ends.destination.predeclared = true;
  if (plan.is_queue()) {
    ends.source.queue = plan.upstream_name();
    ends.source.queue_arguments = plan.arguments;
    ends.source.durable = plan.durable;
    ends.source.auto_delete = plan.auto_delete;
    ends.destination.queue = plan.name;
  } else {
    ends.source.exchange = plan.upstream_name();
    ends.destination.exchange = plan.name;
    ends.drop_unroutable = true;
  }
  return ends;
}

std::unique_ptr<LinkSource> make_link_source(const LinkContext& context, ShovelProgress& progress,
                                             const LinkPlan& plan, LinkInputs& inputs) {
  if (plan.is_queue()) return std::make_unique<QueueLinkSource>(context, progress, plan, inputs);
  return std::make_unique<ExchangeLinkSource>(context, progress, plan, inputs);
}

std::string link_event_fields(const FederationLinkStatus& link) {
  const std::string type = link.is_queue ? "queue" : "exchange";
  protocol::FieldTableBuilder fields;
  fields.string("vhost", link.vhost).string("id", link.id).string("type", type);
  fields.string(type, link.name).string("upstream", link.upstream);
  fields.string("upstream_" + type, link.upstream_name);
  fields.string("uri", link.uri).string("status", link.status);
  fields.timestamp("timestamp", static_cast<std::uint64_t>(link.since_ms / 1000));
  if (link.is_queue) fields.string("consumer_tag", link.consumer_tag);
  if (!link.error.empty()) fields.string("error", link.error);
  return fields.take();
}

}  // namespace

FederationLink::FederationLink(const LinkServices& services, LinkPlan plan,
                               std::vector<std::shared_ptr<FederationLink>> predecessors)
    : LinkTask(services.link_loops.place()),
      plan_(std::move(plan)),
      id_(plan_.id()),
      context_{.services = services,
               .waker = waker(),
               .parameter = plan_.upstream->parameter,
               .settings = federation_ends(plan_),
               .connection_name = fmt::format("Federation link (upstream: {}, policy: {})",
                                              plan_.upstream->parameter.name, plan_.policy),
               // A CC header must not copy a moved message to other queues.
               .fixed_queue = plan_.is_queue() ? plan_.name : "",
               .second_parameter = plan_.upstream->set,
               .source_word = "upstream",
               .destination_word = "downstream"},
      predecessors_(std::move(predecessors)),
      source_(make_link_source(context_, progress_, plan_, *inputs_)) {
  progress_.remaining = config::ShovelSettings::kNever;
  show({});
}

void FederationLink::set_bindings(const std::shared_ptr<const LinkBindings>& bindings) {
  if (*inputs_->bindings.get() == bindings) return;
  inputs_->bindings.set(bindings);
  inputs_->bindings_changed = true;
  waker().wake();
}

void FederationLink::restart() {
  restart_ = true;
  waker().wake();
}

void FederationLink::stop(bool is_removed) {
  inputs_->must_clean_up = is_removed && !plan_.is_queue() && !plan_.settings().keeps_resources;
  stop_ = true;
  post_event(context_.services.loops,
             {LifecycleEvent::Kind::kFederationLinkRemoved, link_event_fields(status())});
  waker().wake();
}

LinkTime FederationLink::step() {
  std::erase_if(predecessors_, std::mem_fn(&FederationLink::has_ended));
  if (!predecessors_.empty()) return LinkClock::now() + std::chrono::milliseconds(20);
  if (plan_.is_stopped && !stop_) return LinkTime::max();
  if (restart_.exchange(false)) transfer_.reconnect();
  if (stop_ && !awaits_unbinding()) transfer_.stop(std::chrono::seconds(2));
  const LinkTime next = transfer_.step();
  if (transfer_.has_stopped()) {
    if (inputs_->must_clean_up) {
      log_of(LogArea::kFederation)
          .warn(
              "{}: the link is removed, but its queue '{}' stays on the upstream and {}; restore "
              "the link to get them, or delete the queue there",
              plan_.description(), plan_.link_queue(config::vhost_of(transfer_.source_end().uri())),
              inputs_->is_unbound ? "has messages" : "may go on collecting messages");
    }
    if (inputs_->queue_users) inputs_->queue_users->remove(waker().id);
    end();
  }
  if (transfer_.is_stopping()) return next;
  Transfer::Condition condition = transfer_.condition();
  if (std::string_view(condition.state) != condition_.state ||
      condition.reason != condition_.reason)
    show(std::move(condition));
  return std::min({next, measure_rate(), unbind_until_});
}

bool FederationLink::awaits_unbinding() {
  unbind_until_ = std::min(unbind_until_, LinkClock::now() + std::chrono::seconds(10));
  return inputs_->must_clean_up && !inputs_->is_unbound &&
         transfer_.source_end().client() != nullptr && LinkClock::now() < unbind_until_;
}

void FederationLink::show(Transfer::Condition condition) {
  condition_ = std::move(condition);
  const LinkEnd& local = transfer_.destination_end();
  shown_.set({condition_, transfer_.source_end().uri().shown(),
              local.client() == nullptr ? "" : local.local_name(),
              context_.services.loops.control().wall_ms()});
  log_.note(plan_.description(), condition_);
  if (stop_) return;
  post_event(context_.services.loops,
             {LifecycleEvent::Kind::kFederationLinkStatus, link_event_fields(status())});
}

LinkTime FederationLink::measure_rate() {
  constexpr std::chrono::seconds kInterval(2);
  const LinkTime now = LinkClock::now();
  const std::uint64_t count = progress_.forwarded;
  if (count == measured_count_ && rate_ == 0) {
    measured_at_ = now;
    return LinkTime::max();
  }
  if (now - measured_at_ >= kInterval) {
    rate_ = static_cast<double>(count - measured_count_) /
            std::chrono::duration<double>(now - measured_at_).count();
    measured_count_ = count;
    measured_at_ = now;
  }
  return measured_at_ + kInterval;
}

FederationLinkStatus FederationLink::status() const {
  const auto shown = shown_.get();
  const std::string_view state = shown->condition.state;
  const bool failed = state == "terminated";
  const std::optional<Identity> maker = maker_of(plan_.upstream->parameter);
  return {.id = id_,
          .vhost = plan_.vhost,
          .is_queue = plan_.is_queue(),
          .name = plan_.name,
          .upstream = plan_.upstream->parameter.name,
          .upstream_name = plan_.upstream_name(),
          .policy = plan_.policy,
          .consumer_tag = plan_.consumer_tag(),
          .uri = shown->uri,
          .status = plan_.is_stopped      ? "stopped"
                    : failed              ? "error"
                    : state == "starting" ? "starting"
                                          : "running",
          .error = failed ? shown->condition.reason : "",
          .blocked = failed ? "" : shown->condition.reason,
          .local_connection = shown->local_connection,
          .since_ms = shown->since_ms,
          .forwarded = progress_.forwarded,
          .pending = progress_.pending,
          .rate = rate_,
          .maker = maker ? maker->name : "",
          .maker_backend = maker ? maker->backend() : ""};
}

}  // namespace leveret::server
