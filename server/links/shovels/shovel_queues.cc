#include "server/links/shovels/shovel_queues.h"

#include <stdexcept>

#include "config/model/shovel_settings.h"
#include "protocol/base/crypto.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/queues/queue_names.h"
#include "server/links/shovels/shovels.h"

namespace leveret::server {

// Stored queues have these names, so the digest must not change.
ShovelQueueSet shovel_queues_of(const config::ParameterDefinition& parameter) try {
  constexpr std::size_t kDigestBytes = 12;
  if (parameter.component != config::ParameterDefinition::kShovel) return {};
  config::ShovelSettings::End source = config::read_shovel(parameter).source;
  if (source.queue) return {};
  std::erase_if(source.uris, [](const Url& uri) { return !uri.host.empty(); });
  std::string parts = sha256(parameter.vhost) + sha256(parameter.name) +
                      sha256(source.exchange.value_or("")) + sha256(source.key.value_or(""));
  for (const Url& uri : source.uris) parts += sha256(config::vhost_of(uri));
  const std::string name =
      std::string(kShovelQueuePrefix) + encode_hex(sha256(parts).substr(0, kDigestBytes));
  ShovelQueueSet queues;
  for (const Url& uri : source.uris) queues.emplace(config::vhost_of(uri), name);
  return queues;
} catch (const std::invalid_argument&) {
  return {};
}

ShovelQueueChanges::ShovelQueueChanges(const config::Catalog& before,
                                       const config::Catalog& after) {
  each_difference(before.parameters, after.parameters,
                  [this](const auto&, const auto* old, const auto* fresh) {
                    if (old != nullptr) released.merge(shovel_queues_of(*old));
                    if (fresh != nullptr) claimed.merge(shovel_queues_of(*fresh));
                  });
  for (const auto& queue : claimed) released.erase(queue);
}

void ShovelQueues::start() {
  control_.loop.assert_home();
  review();
}

void ShovelQueues::follow(const config::Catalog& before, const config::Catalog& after) {
  control_.loop.assert_home();
  const ShovelQueueChanges changes(before, after);
  for (const auto& queue : changes.claimed) {
    owned_.insert(queue);
    expendable_.erase(queue);
  }
  for (const auto& queue : changes.released) {
    owned_.erase(queue);
    if (allows_loss_) expendable_.insert(queue);
    review_after(0);
  }
}

void ShovelQueues::follow_file(bool allows_loss, bool may_lack_shovels,
                               const std::function<void()>& apply) {
  control_.loop.assert_home();
  may_lack_shovels_ = may_lack_shovels;
  allows_loss_ = allows_loss;
  apply();
  allows_loss_ = true;
  review_after(0);
}

void ShovelQueues::review_after(MonotonicMs delay) {
  if (std::exchange(is_review_due_, true)) return;
  control_.loop.call_at(control_.loop.now() + delay, [this](Loop&) { review(); });
}

void ShovelQueues::review() {
  constexpr MonotonicMs kPollMs = 20;
  is_review_due_ = false;
  if (control_.loop.loops().stopping()) return;
  // A shovel that is ending may still acknowledge messages, or even declare its queue.
  const std::set<std::string> in_use = shovels_.queues_of_ending();
  if (!in_use.empty()) review_after(kPollMs);
  ShovelQueueSet orphans;
  for (const auto& [vhost_name, vhost] : control_.vhosts.all()) {
    for (auto at = vhost->queues.lower_bound(kShovelQueuePrefix);
         at != vhost->queues.end() && is_shovel_queue(at->first); ++at) {
      if (!owned_.contains({vhost_name, at->first}) && !in_use.contains(at->first))
        orphans.emplace(vhost_name, at->first);
    }
  }
  std::erase_if(expendable_, [&](const auto& queue) {
    return !orphans.contains(queue) && !in_use.contains(queue.second);
  });
  for (const auto& [vhost, name] : orphans) remove(*control_.vhosts.find(vhost), name);
}

void ShovelQueues::remove(Vhost& vhost, const std::string& name) {
  constexpr MonotonicMs kRetryMs = 1000;
  const bool keeps_messages = !expendable_.contains({vhost.name, name});
  if (vhost.queues.at(name).deleting || (keeps_messages && may_lack_shovels_)) return;
  remove_bindings(control_, vhost, vhost.routes.bindings_to(name, /*to_exchange=*/false),
                  /*may_auto_delete=*/true);
  const auto retry = [this](Loop&, const QueueDeleted& result) {
    if (result.error && result.error->code == protocol::ReplyCode::kInternalError)
      review_after(kRetryMs);
  };
  delete_queue(control_, {vhost.name, name, {}, keeps_messages, keeps_messages},
               reply_to<QueueDeleted>(control_.loop.index(), retry));
}

}  // namespace leveret::server
