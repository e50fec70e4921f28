#include "tests/unit/store/small_broker.h"

#include <utility>

#include "queue/store/open_record.h"

namespace leveret::queue::store {
namespace {

constexpr std::uint64_t kAll = 1u << 30;

}  // namespace

class SmallBroker::Queue final : public StoredQueue {
 public:
  Queue(SmallBroker& broker, const QueueOptions& options, MonotonicMs now)
      : broker_(broker), core_(options, now) {}
  MessageQueue& core() override { return core_; }
  void store_answered(Effects& effects) override { broker_.execute(*this, &effects); }

  StoreId id = 0;
  QueueStore::Key key = 0;
  std::vector<MessageSeq> unacked;

 private:
  SmallBroker& broker_;
  MessageQueue core_;
};

SmallBroker::SmallBroker(Disk& disk, Sizes sizes) : sizes_(sizes) {
  Store::Options options;
  options.journal_file_bytes = sizes.journal_file_bytes;
  options.journal_bytes = sizes.journal_bytes;
  options.recovery.use_spare_copies = sizes.use_spare_copies;
  options.random = [this] { return random_(); };
  options.on_failed = [this](const std::string& what) { failure_ = what; };
  options.on_damage = [this](const Damage& damage) { damages_.push_back(damage); };
  options.on_disk_trouble = [](const std::string&) {};
  store_ = std::make_unique<Store>(disk, clock_, worker_, std::move(options));
  damages_ = store_->recovered().damages;
  const auto post = [this](std::function<void()> task) { tasks_.push_back(std::move(task)); };
  queue_store_ = store_->make_queue_store(post);
  store_->set_loops({queue_store_.get()}, {post});
}

SmallBroker::~SmallBroker() = default;

void SmallBroker::declare(StoreId id, const config::QueueSettings& settings) {
  QueueOptions options;
  options.durable = true;
  options.settings = settings;
  options.journal_file = queue_store_->journal_file();
  options.page_sizes = sizes_.pages;
  auto& queue = queues_[id] = std::make_unique<Queue>(*this, options, clock_.now_ms());
  queue->id = id;
  queue->key = queue_store_->attach(id, *queue);
  RestoredQueue restored = store_->take_restored(id);
  queue_store_->count_restored(restored);
  Effects effects;
  queue->core().restore(std::move(restored), &effects);
  execute(*queue, &effects);
  run();
}

SmallBroker::Queue& SmallBroker::find(StoreId id) {
  if (!queues_.contains(id)) declare(id);
  return *queues_.at(id);
}

void SmallBroker::publish(const std::string& name, const std::vector<StoreId>& queues,
                          Content content) {
  Message::Parts parts;
  parts.exchange = "exchange";
  parts.routing_key = name;
  parts.properties = std::string_view("\0\0", 2);
  parts.persistent = content.persistent;
  parts.priority = content.priority;
  const MessageRef message = Message::create(parts, std::string(content.size, 'b'));
  for (StoreId id : queues) find(id);
  OpenRecord record(*queue_store_, message);
  for (StoreId id : queues) {
    Effects effects;
    find(id).core().publish(message, clock_.now_ms(), &effects);
    execute(find(id), &effects);
  }
  record.close();
  run();
}

std::string SmallBroker::get(StoreId id) {
  Queue& queue = find(id);
  Effects effects;
  while (!queue.core().ready_to_get(clock_.now_ms(), &effects)) {
    execute(queue, &effects);
    run();
    if (!failure_.empty()) return "";
  }
  const auto got = queue.core().get(false, clock_.now_ms(), &effects);
  execute(queue, &effects);
  run();
  if (!got) return "";
  queue.unacked.push_back(got->seq);
  return std::string(got->message->routing_key()) + (got->redelivered ? " again" : "");
}

void SmallBroker::ack(StoreId id) {
  Effects effects;
  for (MessageSeq seq : std::exchange(find(id).unacked, {})) find(id).core().ack(seq, &effects);
  execute(find(id), &effects);
  run();
}

void SmallBroker::requeue(StoreId id) {
  Effects effects;
  const auto seqs = std::exchange(find(id).unacked, {});
  find(id).core().requeue(seqs, ReturnKind::kFailed, 0, &effects);
  execute(find(id), &effects);
  run();
}

void SmallBroker::page_out(StoreId id) {
  Effects effects;
  find(id).core().storage().page_out(kAll, &effects);
  execute(find(id), &effects);
  run();
}

void SmallBroker::save_state() {
  while (!store_->recovered().queues.empty()) declare(store_->recovered().queues.begin()->first);
  store_->drop_unclaimed();
  store_->save_state(true);
  run();
}

std::vector<std::string> SmallBroker::drain(StoreId id) {
  std::vector<std::string> names;
  for (std::string name = get(id); !name.empty(); name = get(id)) names.push_back(name);
  ack(id);
  return names;
}

QueueCounts SmallBroker::counts(StoreId id) {
  return find(id).core().counts();
}

void SmallBroker::execute(Queue& queue, Effects* effects) {
  for (const Effect& effect : std::exchange(*effects, {})) {
    switch (effect.kind) {
      case Effect::Kind::kAppend:
        queue_store_->append(queue.key, effect);
        break;
      case Effect::Kind::kDiscard:
      case Effect::Kind::kSettle:
      case Effect::Kind::kDeadLetter:
        queue_store_->settle(queue.key, effect);
        break;
      case Effect::Kind::kMark:
        queue_store_->mark(queue.key, effect);
        break;
      case Effect::Kind::kPageOut:
        queue_store_->page_out(queue.key, effect.page);
        break;
      case Effect::Kind::kPageIn:
        queue_store_->page_in(queue.key, effect.page, [](const ReadOutcome&) {});
        break;
      case Effect::Kind::kPageGone:
        queue_store_->page_gone(queue.key);
        break;
      default:
        break;
    }
  }
}

void SmallBroker::run() {
  bool quiet = false;
  while (!quiet) {
    quiet = true;
    queue_store_->begin_turn();
    while (!tasks_.empty()) {
      auto task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
      quiet = false;
    }
    quiet &= !queue_store_->has_pending();
    if (!queue_store_->write_turn()) quiet = true;
    queue_store_->continue_collecting();
    if (!store_->journal().sync()) {
      failure_ = store_->journal().failure().value_or("sync");
      return;
    }
    queue_store_->run_durable(store_->journal().durable());
    while (!worker_.jobs.empty()) {
      auto job = std::move(worker_.jobs.front());
      worker_.jobs.pop_front();
      job();
      quiet = false;
    }
    quiet &= tasks_.empty();
  }
}

}  // namespace leveret::queue::store
