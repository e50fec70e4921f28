#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/links/federation/federation.h"
#include "server/links/federation/link_inputs.h"
#include "server/links/federation/link_plan.h"
#include "server/links/transfer/condition_log.h"

namespace leveret::server {

// One exchange link or queue link: a Transfer from the upstream to this broker. Any thread.
class FederationLink final : public LinkTask {
 public:
  // It connects once the `predecessors` have ended, which may use the same queue on the upstream.
  // Throws std::system_error.
  FederationLink(const LinkServices& services, LinkPlan plan,
                 std::vector<std::shared_ptr<FederationLink>> predecessors);

  // An exchange link needs this before it is started.
  void set_bindings(const std::shared_ptr<const LinkBindings>& bindings);
  void note_rights_changed() { rights_.note_change(); }
  void restart();
  // `is_removed`: no link takes its place, so its queue on the upstream is unbound, and
  // deleted if it is empty.
  void stop(bool is_removed);

  const LinkPlan& plan() const { return plan_; }
  const std::string& id() const { return id_; }
  const std::shared_ptr<LinkInputs>& inputs() const { return inputs_; }
  FederationLinkStatus status() const;

 private:
  struct Shown {
    Transfer::Condition condition;
    std::string uri, local_connection;
    std::int64_t since_ms = 0;
  };

  LinkTime step() override;
  // Whether a link that is to stop must first unbind its queue on the upstream.
  bool awaits_unbinding();
  void show(Transfer::Condition condition);
  // Returns when the next call is due.
  LinkTime measure_rate();

  const LinkPlan plan_;
  const std::string id_;
  const LinkContext context_;
  const std::shared_ptr<LinkInputs> inputs_ = std::make_shared<LinkInputs>();
  ShovelProgress progress_;
  RightsWatch rights_{context_};
  Latest<Shown> shown_;
  std::atomic<double> rate_{0};
  std::atomic<bool> restart_{false};
  std::atomic<bool> stop_{false};

  // Only the link's loop uses these.
  std::vector<std::shared_ptr<FederationLink>> predecessors_;
  const std::unique_ptr<LinkSource> source_;
  Transfer transfer_{context_, *source_, rights_, progress_};
  Transfer::Condition condition_;
  ConditionLog log_{LogArea::kFederation};
  LinkTime unbind_until_ = LinkTime::max();
  LinkTime measured_at_ = LinkClock::now();
  std::uint64_t measured_count_ = 0;
};

}  // namespace leveret::server
