#include "server/core/control/turn.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <memory>

#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

void Turn::record(config::Change change) {
  loop_.assert_home();
  if (recording_) open_.changes.push_back(std::move(change));
}

void Turn::record_undo(std::function<void()> undo) {
  loop_.assert_home();
  if (recording_) open_.undo.push_back(std::move(undo));
}

void Turn::changed(Vhost& vhost) {
  loop_.assert_home();
  changed_vhosts_.insert(vhost.name);
}

void Turn::record_always(config::Change change) {
  loop_.assert_home();
  open_.changes.push_back(std::move(change));
}

void Turn::record_undo(const Vhost& vhost, std::function<void(Vhost&)> undo) {
  loop_.assert_home();
  record_undo([this, name = vhost.name, undo = std::move(undo)] {
    if (Vhost* same = vhosts_.find(name)) undo(*same);
  });
}

void Turn::after_roll_back(std::function<void()> then) {
  loop_.assert_home();
  after_roll_back_.push_back(std::move(then));
}

void Turn::removed(const std::string& vhost) {
  loop_.assert_home();
  open_.routes.emplace_back(vhost, nullptr);
}

void Turn::change_settings(const QueueId& queue, config::QueueSettings settings) {
  loop_.assert_home();
  open_.settings.emplace_back(queue, std::move(settings));
}

std::uint64_t Turn::take_store_id() {
  loop_.assert_home();
  return database_.take_store_id();
}

std::function<void()> Turn::with_actor(std::function<void()> step) {
  loop_.assert_home();
  return [this, user = actor_, later = std::move(step)] {
    const Acting acting(*this, user);
    later();
  };
}

void Turn::emit(LifecycleEvent event) {
  loop_.assert_home();
  event.actor = actor_;
  open_.events.push_back({std::move(event), false});
}

void Turn::emit_final(LifecycleEvent event) {
  loop_.assert_home();
  event.actor = actor_;
  open_.events.push_back({std::move(event), true});
}

void Turn::wait_here(const std::function<void()>& done, Refused refused) {
  loop_.assert_home();
  const auto reply = reply_to<Done>(loop_.index(), [done](Loop&, Done) { done(); });
  wait([reply](Loop& last) { reply(last, {}); }, std::move(refused));
}

void Turn::wait(Task done, Refused refused) {
  loop_.assert_home();
  open_.waiting.push_back({std::move(done), std::move(refused)});
}

void Turn::wait(std::size_t changes_before, const Reply<ErrorResult>& reply,
                const std::function<void()>& again) {
  loop_.assert_home();
  const bool stores = open_.changes.size() > changes_before;
  wait([reply](Loop& loop) { reply(loop, std::nullopt); },
       [this, reply, again, stores](const protocol::AmqpError& error) {
         stores ? reply(loop_, error) : again();
       });
}

void Turn::when_installed(const Task& then) {
  loop_.assert_home();
  wait(then, [this, then](const protocol::AmqpError&) { when_installed(then); });
}

void Turn::wait_for_pending(Task done, Refused refused) {
  loop_.assert_home();
  if (has_open_changes()) return wait(std::move(done), std::move(refused));
  if (!storing_.empty())
    return storing_.back().waiting.push_back({std::move(done), std::move(refused)});
  if (installing_.load(std::memory_order_acquire) > 0)
    return wait(std::move(done), std::move(refused));
  done(loop_);
}

void Turn::wait_for_pending(const Reply<ErrorResult>& reply, const std::function<void()>& again) {
  loop_.assert_home();
  wait_for_pending([reply](Loop& loop) { reply(loop, std::nullopt); },
                   [again](const protocol::AmqpError&) { again(); });
}

bool Turn::has_open_changes() const {
  return !changed_vhosts_.empty() || !open_.routes.empty() || !open_.changes.empty() ||
         !open_.settings.empty() || !open_.events.empty();
}

void Turn::finish() {
  loop_.assert_home();
  open_.has_changes = has_open_changes();
  if (!open_.has_changes && open_.waiting.empty()) return;
  for (const std::string& name : std::exchange(changed_vhosts_, {})) {
    Vhost* vhost = vhosts_.find(name);
    if (vhost == nullptr) continue;
    vhost->update_account();
    open_.routes.emplace_back(name, vhost->routes.snapshot());
  }
  Batch turn = std::exchange(open_, {});
  if (turn.changes.empty() && storing_.empty()) {
    distribute(std::move(turn));
    return;
  }
  // A turn without changes waits, too, since it may build on those of a turn before.
  auto changes = std::exchange(turn.changes, {});
  storing_.push_back(std::move(turn));
  database_.submit(std::move(changes), [this, epoch = epoch_](const auto& error) {
    loop_.post([this, epoch, error](Loop&) { on_stored(epoch, error); });
  });
}

void Turn::distribute(Batch turn) {
  struct Shared {
    Batch turn;
    std::atomic<std::uint32_t> loops_left;
  };
  // What an undo keeps must end on this loop.
  turn.undo.clear();
  if (turn.has_changes) installing_.fetch_add(1, std::memory_order_relaxed);
  for (const auto& pending : turn.events) lifecycle_events(loop_).publish(pending.event);
  auto batch = std::make_shared<Shared>();
  batch->turn = std::move(turn);
  batch->loops_left = loop_.loops().count();
  loop_.loops().send_to_all(loop_, [this, batch](Loop& loop) {
    for (const auto& [vhost, routes] : batch->turn.routes) {
      routes_of(loop).install(vhost, routes);
    }
    for (const auto& [id, settings] : batch->turn.settings) {
      QueueHost* host = id.loop == loop.index() ? queues_of(loop).find(id) : nullptr;
      if (host != nullptr) host->apply_settings(settings);
    }
    if (batch->loops_left.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
    for (const auto& waiting : batch->turn.waiting) waiting.done(loop);
    if (batch->turn.has_changes) installing_.fetch_sub(1, std::memory_order_release);
  });
}

void Turn::on_stored(std::uint64_t epoch, const std::optional<std::string>& error) {
  if (epoch != epoch_) return;
  if (error) return roll_back(*error);
  Batch turn = std::move(storing_.front());
  storing_.pop_front();
  distribute(std::move(turn));
}

void Turn::roll_back(const std::string& why) {
  log_of(LogArea::kDefinitions)
      .error("definitions not stored: {}; the requested changes are refused", why);
  ++epoch_;
  // The database has refused the later ones, too.
  std::deque<Batch> refused = std::exchange(storing_, {});
  refused.push_back(std::exchange(open_, {}));
  recording_ = false;
  for (auto turn = refused.rbegin(); turn != refused.rend(); ++turn) {
    for (auto undo = turn->undo.rbegin(); undo != turn->undo.rend(); ++undo) (*undo)();
  }
  recording_ = true;
  database_.resume();
  protocol::AmqpError error =
      protocol::make_error(protocol::ReplyCode::kInternalError, "the change could not be stored");
  // The other channels of the connection may go on.
  error.scope = protocol::ErrorScope::kChannel;
  for (const Batch& turn : refused) {
    std::copy_if(turn.events.begin(), turn.events.end(), std::back_inserter(open_.events),
                 [](const Batch::PendingEvent& pending) { return pending.is_final; });
  }
  for (const Batch& turn : refused) {
    for (const auto& [name, routes] : turn.routes) {
      if (Vhost* vhost = vhosts_.find(name)) changed(*vhost);
    }
    // Policies are not stored.
    open_.settings.insert(open_.settings.end(), turn.settings.begin(), turn.settings.end());
  }
  // Only now, so that a request which runs again finds everything that is pending.
  for (const Batch& turn : refused) {
    for (const auto& waiting : turn.waiting) waiting.refused(error);
  }
  for (const auto& again : std::exchange(after_roll_back_, {})) again();
}

void Turn::commit_start() {
  loop_.assert_home();
  started_ = true;
  database_.commit(std::exchange(open_.changes, {}));
  open_.undo.clear();
}

}  // namespace leveret::server
