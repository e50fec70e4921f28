#include "store_rig.h"

#include <array>
#include <utility>

#include "queue/store/open_record.h"
#include "store_words.h"

namespace leveret::queue::store {

StoreRig::Queue::Queue(StoreRig& owner, StoreId store_id, const config::QueueSettings& settings)
    : rig(owner),
      id(store_id),
      core_({.durable = true,
             .auto_delete = false,
             .settings = settings,
             .journal_file = owner.loop().journal_file(),
             .page_sizes = {.page_bytes = 600, .keep_bytes = 300},
             .page_reader = owner.loop().page_reader()},
            owner.clock().now_ms()) {
  key = rig.loop().attach(id, *this);
  RestoredQueue restored = rig.store().take_restored(id);
  rig.loop().count_restored(restored);
  Effects effects;
  core_.restore(std::move(restored), &effects);
  execute(effects);
}

StoreRig::Queue::~Queue() {
  rig.loop().detach(key);
}

void StoreRig::Queue::execute(Effects& effects) {
  for (const Effect& effect : effects) {
    switch (effect.kind) {
      case Effect::Kind::kAppend:
        rig.loop().append(key, effect);
        break;
      case Effect::Kind::kDiscard:
      case Effect::Kind::kSettle:
        rig.loop().settle(key, effect);
        break;
      case Effect::Kind::kMark:
        rig.loop().mark(key, effect);
        break;
      case Effect::Kind::kPageOut:
        rig.loop().page_out(key, effect.page);
        break;
      case Effect::Kind::kPageIn:
        rig.page_in(key, effect.page);
        break;
      case Effect::Kind::kPageGone:
        rig.loop().page_gone(key);
        break;
      case Effect::Kind::kDeadLetter:
        dead_letters_.push_back(effect);
        break;
      case Effect::Kind::kDeliver:
      case Effect::Kind::kCancelConsumer:
      case Effect::Kind::kUnused:
      case Effect::Kind::kExpired:
        break;
    }
  }
  effects.clear();
}

void StoreRig::Queue::publish(std::string_view body) {
  rig.publish(body, {id});
}

std::string StoreRig::Queue::get() {
  Effects effects;
  const bool ready = core_.ready_to_get(rig.clock().now_ms(), &effects);
  execute(effects);
  if (!ready) return "";
  const auto got = core_.get(false, rig.clock().now_ms(), &effects);
  execute(effects);
  if (!got) return "";
  last_got_ = got->seq.value;
  return std::string(got->message->body()) + (got->redelivered ? "*" : "");
}

void StoreRig::Queue::ack(std::uint64_t seq) {
  Effects effects;
  core_.ack(MessageSeq(seq), &effects);
  execute(effects);
}

void StoreRig::Queue::requeue(std::uint64_t seq) {
  Effects effects;
  const std::array seqs{MessageSeq(seq)};
  core_.requeue(seqs, ReturnKind::kFailed, 0, &effects);
  execute(effects);
}

void StoreRig::Queue::page_out() {
  Effects effects;
  core_.storage().page_out(1 << 20, &effects);
  execute(effects);
}

StoreRig::StoreRig(Disk& disk, std::uint64_t rewrite_bytes, const sim::SimClock& clock,
                   const RecoveryOptions& recovery, bool compacts)
    : clock_(clock) {
  Store::Options options;
  options.journal_file_bytes = 4096;
  options.journal_bytes = 3 * 4096;
  options.rewrite_bytes = rewrite_bytes;
  options.recovery = recovery;
  if (compacts) options.compaction_slack_bytes = 0;
  options.compaction_delay_ms = 0;
  options.random = [this] { return ++salt_; };
  options.on_failed = [this](const std::string&) { failed_ = true; };
  options.on_damage = [](const Damage&) {};
  options.on_disk_trouble = [](const std::string&) {};
  store_ = std::make_unique<Store>(disk, clock_, worker_, std::move(options));
  const auto post = [this](std::function<void()> task) { tasks_.push_back(std::move(task)); };
  loop_ = store_->make_queue_store(post);
  store_->set_loops({loop_.get()}, {post});
}

StoreRig::Queue& StoreRig::queue(StoreId id, const config::QueueSettings& settings) {
  auto& queue = queues_[id];
  if (queue == nullptr) queue = std::make_unique<Queue>(*this, id, settings);
  return *queue;
}

void StoreRig::remove(StoreId id) {
  Effects effects;
  queue(id).core().clear_for_deletion(&effects);
  queue(id).execute(effects);
  queues_.erase(id);
}

void StoreRig::publish(std::string_view body, const std::vector<StoreId>& queues) {
  const MessageRef published = message(body);
  OpenRecord record(*loop_, published);
  for (StoreId id : queues) {
    Effects effects;
    queue(id).core().publish(published, clock_.now_ms(), &effects);
    queue(id).execute(effects);
  }
  record.close();
}

void StoreRig::page_in(QueueKey key, PageNumber page) {
  loop_->page_in(key, page, [=, this](const ReadOutcome& outcome) {
    if (outcome.error) tasks_.emplace_back([=, this] { page_in(key, page); });
  });
}

bool StoreRig::turn() {
  loop_->begin_turn();
  for (const auto& task : std::exchange(tasks_, {})) task();
  loop_->run_durable(store_->journal().durable());
  const bool written = loop_->write_turn().has_value();
  loop_->continue_collecting();
  return written;
}

void StoreRig::settle_down() {
  do {
    turn();
    while (!worker_.idle()) worker_.run_one();
    store_->journal().sync();
  } while (!failed_ && (!tasks_.empty() || loop_->needs_turn() || loop_->waits()));
}

void StoreRig::save_state() {
  // Not before it is known which queues there are.
  if (!std::exchange(claimed_, true)) store_->drop_unclaimed();
  store_->save_state(true);
  settle_down();
}

}  // namespace leveret::queue::store
