#include "server/loop/loop.h"

#include <algorithm>
#include <utility>

#include "queue/store/open_record.h"
#include "server/amqp/session.h"
#include "server/broker.h"
#include "server/durability/running_store.h"
#include "server/queues/dead_letter.h"
#include "server/queues/queue_host.h"
#include "server/rates/publish_account.h"

namespace leveret::server {
namespace {

// Deliveries that one queue makes before others get their turn: more than the messages of 16 bytes
// that a turn reads, so that a backlog shrinks while its consumers keep up.
constexpr std::size_t kPumpBudget = 32768;

}  // namespace

Loop::Loop(Broker& broker, std::uint16_t index, std::uint16_t loop_count, const Clock& clock)
    : broker_(broker),
      index_(index),
      clock_(clock),
      outboxes_(loop_count),
      settings_(std::make_shared<RuntimeSettings>()),
      read_buffer_(new char[kReadBufferBytes]),
      dead_letters_(std::make_unique<DeadLetters>(*this)),
      publish_accounts_(std::make_unique<PublishAccounts>(*this)) {
  if (index == loop_count) {
    io_ = std::make_unique<boost::asio::io_context>(1);
  } else {
    events_ = std::make_unique<SocketEvents>();
  }
}

Loop::~Loop() {
  join();
}

bool Loop::finish_turn(int handled) {
  refresh_now();
  const bool mail_came = mailbox_.drain([this](Mail& mail) { handle(mail); });
  const bool alone = handled <= 1 && confirms_.empty() && (!store_ || !store_->waits());
  const bool quiet =
      !mail_came && bytes_read_ < kSmallTurnBytes && (alone || only_publishers_wait_);
  run_due_timers();
  if (store_) {
    run_durable();
    page_out();
    free_space();
  }

  // A delivery is not given out before its record is written.
  if (!journal_full_) pumping_.swap(dirty_queues_);
  for (const QueueId& id : pumping_) {
    QueueHost* host = find_queue(id);
    if (host == nullptr) continue;
    host->clear_dirty();
    if (host->pump(kPumpBudget)) mark_dirty(*host);
  }
  pumping_.clear();

  // Before anything that relies on it leaves for a client or another loop.
  write_journal();
  if (store_) store_->continue_collecting();
  const bool synced = request_sync(quiet);
  if (store_) run_durable();
  flush_sessions();

  bool control_busy = mail_came;
  if (io_) control_busy |= broker_.finish_control_turn();
  control_busy |= flush_outboxes();
  if (synced) request_sync(false);
  gone_sessions_.clear();
  return io_ ? control_busy : has_more_to_do();
}

bool Loop::has_more_to_do() {
  if (!dirty_sessions_.empty()) return true;
  const bool something_to_write = store_->needs_turn() || !confirms_of_turn_.empty();
  if (!journal_full_ && (!dirty_queues_.empty() || something_to_write)) return true;
  // Mail, and what becomes durable from now on, wakes the loop.
  const bool waits = sync_wanted_ || !confirms_.empty() || store_->waits();
  waits_for_journal_.store(waits, std::memory_order_seq_cst);
  const bool due = !confirms_.empty() && confirms_.front().first <= durable_seen_;
  return due || (waits && durable_->confirmed() != durable_seen_);
}

void Loop::flush_sessions() {
  // Whoever hears of this turn may ask the control loop at once about what it has ended.
  if (events_ && outboxes_.has_for_control()) flush_outboxes();
  flushing_.swap(dirty_sessions_);
  for (const std::shared_ptr<Session>& session : flushing_) session->flush();
  flushing_.clear();
}

bool Loop::flush_outboxes() {
  if (outboxes_.empty()) return false;
  const bool written = write_journal();
  return outboxes_.deliver([this, written](std::uint16_t to, std::vector<Mail>&& mails) {
    if (!written && to != index_ && to != broker_.loop_count()) {
      if (!store_->failed()) return false;
      // Publishers are still told so.
      std::erase_if(mails,
                    [](const Mail& mail) { return !std::holds_alternative<PublishedMail>(mail); });
    }
    broker_.loop(to).deliver(std::move(mails));
    return true;
  });
}

void Loop::send(std::uint16_t to, Mail mail) {
  outboxes_.add(to, std::move(mail));
}

void Loop::deliver(std::vector<Mail>&& mails) {
  mailbox_.push(std::move(mails));
  wake();
}

void Loop::handle(Mail& mail) {
  switch (mail.index()) {
    case 0:
      std::get<Task>(mail)(*this);
      return;
    case 1:
      handle_publish(std::get<PublishMail>(mail));
      return;
    case 2: {
      const auto& published = std::get<PublishedMail>(mail);
      if (Session* session = find_session(published.to.connection)) {
        session->on_published(published);
      }
      return;
    }
    case 3: {
      auto& delivery = std::get<DeliverMail>(mail);
      Session* session = find_session(delivery.to.connection);
      if (session == nullptr || !session->on_remote_delivery(delivery)) {
        if (!delivery.no_ack) {
          send(delivery.queue.loop,
               SettleMail{SettleMail::Kind::kUndeliver, delivery.queue, {delivery.seq}});
          // Its consumer may be there still, and only have had no room for it.
          send(delivery.queue.loop,
               CreditMail{delivery.queue, delivery.queue_consumer, delivery.message->footprint()});
          if (session != nullptr) session->note_returned(delivery.queue.loop);
        }
      }
      return;
    }
    case 4: {
      const auto& settle = std::get<SettleMail>(mail);
      if (QueueHost* host = find_queue(settle.queue)) host->settle(settle.kind, settle.seqs);
      return;
    }
    case 5: {
      const auto& credit = std::get<CreditMail>(mail);
      if (QueueHost* host = find_queue(credit.queue)) {
        host->return_window(credit.consumer, credit.bytes);
      }
      return;
    }
  }
}

void Loop::handle_publish(PublishMail& mail) {
  PublishedMail answer{mail.from, mail.publish_seq, true, mail.message->footprint()};
  if (QueueHost* host = find_queue(mail.queue)) {
    queue::store::OpenRecord record(*store_, mail.message);
    answer.accepted = host->publish(mail.message);
    if (record.close() && mail.publish_seq != 0) {
      return send_when_durable(std::move(answer));
    }
  }
  send(mail.from.loop, std::move(answer));
}

QueueHost* Loop::find_queue(const QueueId& id) {
  if (id.index >= queues_.size() || generations_[id.index] != id.generation) return nullptr;
  return queues_[id.index].get();
}

void Loop::add_queue(const QueueId& id, std::unique_ptr<QueueHost> host) {
  if (id.index >= queues_.size()) {
    queues_.resize(id.index + 1);
    generations_.resize(id.index + 1);
  }
  generations_[id.index] = id.generation;
  queues_[id.index] = std::move(host);
}

void Loop::remove_queue(const QueueId& id) {
  QueueHost* host = find_queue(id);
  if (host == nullptr) return;
  host->end_deletion(/*stays=*/false);
  queues_[id.index].reset();
}

void Loop::mark_dirty(QueueHost& host) {
  if (host.set_dirty()) dirty_queues_.push_back(host.id());
}

Session* Loop::find_session(ConnectionId id) {
  const auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second.get();
}

void Loop::add_session(std::shared_ptr<Session> session) {
  const ConnectionId id = session->id();
  sessions_.emplace(id, std::move(session));
}

void Loop::remove_session(ConnectionId id) {
  gone_sessions_.push_back(take_session(id));
}

std::shared_ptr<Session> Loop::take_session(ConnectionId id) {
  const auto at = sessions_.find(id);
  if (at == sessions_.end()) return nullptr;
  std::shared_ptr<Session> session = std::move(at->second);
  sessions_.erase(at);
  return session;
}

std::vector<std::shared_ptr<Session>> Loop::sessions() const {
  std::vector<std::shared_ptr<Session>> all;
  all.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) all.push_back(session);
  return all;
}

void Loop::mark_dirty(Session& session) {
  if (session.set_dirty()) dirty_sessions_.push_back(session.shared_from_this());
}

VhostView* Loop::find_vhost(std::string_view name) {
  const auto at = vhosts_.find(std::string(name));
  return at == vhosts_.end() ? nullptr : at->second.get();
}

void Loop::install_routes(std::string_view vhost, exchange::RouteSnapshotRef routes) {
  auto& view = vhosts_[std::string(vhost)];
  if (!view) view = std::make_unique<VhostView>(VhostView{std::string(vhost), nullptr});
  view->routes = std::move(routes);
}

void Loop::install_access(std::shared_ptr<const config::AccessTable> access) {
  access_ = std::move(access);
  for (const auto& [id, session] : sessions_) session->refresh_access();
}

void Loop::install_publish_rates(const PublishRates& rates) {
  publish_accounts_->install(rates);
  for (const auto& [id, session] : sessions_) session->refresh_publish_accounts();
}

void Loop::install_settings(std::shared_ptr<const RuntimeSettings> settings) {
  settings_ = std::move(settings);
}

void Loop::set_alarm(const std::string& reason, bool memory_low) {
  alarm_ = reason;
  memory_low_ = memory_low;
  for (const std::shared_ptr<Session>& session : sessions()) session->on_alarm_changed();
}

}  // namespace leveret::server
