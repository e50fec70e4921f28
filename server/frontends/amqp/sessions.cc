#include "server/frontends/amqp/sessions.h"

#include <cstddef>
#include <utility>

#include "server/core/auth/login_policy.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/loop_routes.h"
#include "server/core/queues/paging.h"
#include "server/frontends/amqp/session.h"

namespace leveret::server {
namespace {

// Sockets served before their output is written. Without a bound a publisher whose socket is always
// readable would keep the turn from ending.
constexpr int kHandledPerTurn = 4;
// Many clients that send little share a turn: its journal write, and its look at the mailbox.
constexpr int kSmallHandledPerTurn = 64;
// How often sessions look at their heartbeats and time-outs: a quarter of the shortest heartbeat
// would be exact enough; half a second costs nothing.
constexpr MonotonicMs kTick = 500;

bool has_same_backends(const Users& a, const Users& b) {
  using Source = Identity::Source;
  return a.loopback_only == b.loopback_only && a.methods.backends == b.methods.backends &&
         backend_generation(a, Source::kToken) == backend_generation(b, Source::kToken) &&
         backend_generation(a, Source::kService) == backend_generation(b, Source::kService);
}

bool has_same_user(const config::AccessTable& a, const config::AccessTable& b,
                   const std::string& name, const std::string& vhost) {
  const config::UserDefinition* in_a = a.find_user(name);
  const config::UserDefinition* in_b = b.find_user(name);
  return in_a != nullptr && in_b != nullptr && *in_a == *in_b &&
         a.find(name, vhost) == b.find(name, vhost);
}

}  // namespace

Sessions::Sessions(Loop& loop)
    : loop_(loop),
      read_buffer_(std::make_unique_for_overwrite<ReadBuffer>()),
      settings_(std::make_shared<RuntimeSettings>()),
      accounts_(loop, [this](ConnectionId id) {
        if (Session* session = find(id)) session->tokens_back();
      }) {
  loop.sleep_in(events_);
  loop.at(Step::kRead, [this] { read(); });
  loop.at(Step::kAnswer, [this] { flush(); });
  loop.at(Step::kEnd, [this] { gone_.clear(); });
  loop.busy_while([this] { return !dirty_.empty(); });
  loop.call_at(loop.now(), [this](Loop&) { tick(); });
  take_mail();
  paging_of(loop).on_release([this] {
    for (const auto& session : all()) session->resume_reading();
  });
  routes_of(loop).on_removed([this](const VhostView& vhost) {
    for (const auto& session : all()) {
      if (session->vhost() == &vhost) session->close_by_server(vhost_removed_error(vhost.name));
    }
  });
}

void Sessions::take_mail() {
  loop_.on_mail<DeliverMail>([this](const DeliverMail& mail) { on_delivery(mail); });
  loop_.on_mail<PublishedMail>([this](const PublishedMail& mail) {
    if (Session* session = find(mail.to.connection)) session->on_published(mail);
  });
  loop_.on_mail<CancelMail>([this](const CancelMail& mail) {
    if (Session* session = find(mail.to.connection)) session->on_consumer_cancelled(mail);
  });
  loop_.on_mail<AckTimeoutMail>([this](const AckTimeoutMail& mail) {
    if (Channel* channel = find_channel(mail.to)) {
      channel->queue_ack_timeout_changed(mail.consumer, mail.queue, mail.timeout_ms);
    }
  });
}

void Sessions::on_delivery(const DeliverMail& mail) {
  const CreditMail credit{mail.queue, mail.queue_consumer, mail.message->footprint()};
  Channel* channel = find_channel(mail.to);
  if (channel != nullptr && channel->on_remote_delivery(mail)) {
    return channel->session().owe(credit);
  }
  if (mail.no_ack) return;
  loop_.send(mail.queue.loop, SettleMail{SettleMail::Kind::kUndeliver, mail.queue, {mail.seq}});
  // The consumer may be there still, and only have had no room for the message.
  loop_.send(mail.queue.loop, credit);
  if (Session* session = find(mail.to.connection)) session->note_returned(mail.queue.loop);
}

void Sessions::accept(ConnectionId id, std::unique_ptr<Transport> transport) {
  loop_.assert_home();
  const auto session = std::make_shared<Session>(loop_, id, std::move(transport));
  add(session);
  session->start();
}

Channel* Sessions::find_channel(const ChannelAddress& address) const {
  loop_.assert_home();
  Session* session = find(address.connection);
  return session == nullptr ? nullptr : session->find_channel(address);
}

Session* Sessions::find(ConnectionId id) const {
  loop_.assert_home();
  const auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second.get();
}

void Sessions::add(std::shared_ptr<Session> session) {
  loop_.assert_home();
  const ConnectionId id = session->id();
  sessions_.emplace(id, std::move(session));
}

void Sessions::remove(ConnectionId id) {
  loop_.assert_home();
  gone_.push_back(take(id));
}

std::shared_ptr<Session> Sessions::take(ConnectionId id) {
  loop_.assert_home();
  const auto at = sessions_.find(id);
  std::shared_ptr<Session> session = std::move(at->second);
  sessions_.erase(at);
  if (session->vhost() == nullptr) return session;
  const auto same = by_user_and_vhost_.find({session->user(), session->vhost_name()});
  if (same != by_user_and_vhost_.end()) {
    same->second.erase(id);
    if (same->second.empty()) by_user_and_vhost_.erase(same);
  }
  return session;
}

void Sessions::follow_user(const Session& session) {
  loop_.assert_home();
  by_user_and_vhost_[{session.user(), session.vhost_name()}].insert(session.id());
}

std::vector<std::shared_ptr<Session>> Sessions::all() const {
  std::vector<std::shared_ptr<Session>> all;
  all.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) all.push_back(session);
  return all;
}

void Sessions::read() {
  Traffic& traffic = loop_.traffic();
  const TurnJournal& journal = journal_of(loop_);
  HomeQueues& queues = queues_of(loop_);
  while (traffic.sockets < kHandledPerTurn ||
         (traffic.sockets < kSmallHandledPerTurn && traffic.is_small())) {
    const SocketEvents::Event* event = events_.next();
    if (event == nullptr) {
      // What has come meanwhile shares the turn, and its sync. A single message is not held up.
      if (traffic.sockets <= 1 && journal.confirms_of_turn() == 0) break;
      if (!events_.look()) break;
      continue;
    }
    ++traffic.sockets;
    Session* session = find(event->id);
    if (session == nullptr) continue;
    const std::size_t waiting = journal.confirms_of_turn();
    const std::size_t read = traffic.bytes;
    const bool writes = session->waits_to_write();
    queues.check_lease();
    session->on_event(*event);
    // The kernel also tells of what a session has found already.
    const bool nothing_new = traffic.bytes == read && !writes;
    traffic.only_confirms &= nothing_new || journal.confirms_of_turn() > waiting;
  }
}

void Sessions::tick() {
  // If the process was stopped, or held up by a disk, what clients have sent meanwhile may not be
  // read yet.
  const MonotonicMs away = tick_due_ == 0 ? 0 : loop_.now() - tick_due_;
  for (const std::shared_ptr<Session>& session : all()) {
    if (away >= kTick) session->excuse(away);
    session->on_tick();
  }
  tally_.tell_exchanges(loop_);
  tick_due_ = loop_.now() + kTick;
  loop_.call_at(tick_due_, [this](Loop&) { tick(); });
}

void Sessions::flush() {
  // A client that hears of this turn may ask the control loop at once about what it has ended.
  if (loop_.has_mail_for_control()) loop_.flush_outboxes();
  flushing_.swap(dirty_);
  for (const std::shared_ptr<Session>& session : flushing_) session->flush();
  flushing_.clear();
}

void Sessions::flush_later(std::shared_ptr<Session> session) {
  loop_.assert_home();
  dirty_.push_back(std::move(session));
}

std::vector<ConnectionId> Sessions::ids() const {
  loop_.assert_home();
  std::vector<ConnectionId> ids;
  ids.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) ids.push_back(id);
  return ids;
}

void Sessions::install(const Users& users, const PublishRates& rates) {
  loop_.assert_home();
  const Users before = std::exchange(loop_.part<Users>(), users);
  const bool same_rates = rates.users() == rates_.users() && rates.vhosts() == rates_.vhosts();
  if (!same_rates) {
    rates_ = rates;
    accounts_.install(rates);
  }
  if (!same_rates || !before.table || !has_same_backends(before, users)) {
    for (const auto& session : all()) session->refresh_rights();
    return;
  }
  std::vector<ConnectionId> concerned;
  for (const auto& [key, of_user] : by_user_and_vhost_) {
    if (!has_same_user(*before.table, *users.table, key.first, key.second))
      concerned.insert(concerned.end(), of_user.begin(), of_user.end());
  }
  for (const ConnectionId id : concerned) {
    if (Session* session = find(id)) session->refresh_rights();
  }
}

void Sessions::set_alarm(const std::string& reason) {
  loop_.assert_home();
  alarm_ = reason;
  for (const auto& session : all()) session->on_alarm_changed();
}

void Sessions::close_if(const std::function<bool(const Session&)>& which,
                        const protocol::AmqpError& error) {
  loop_.assert_home();
  for (const auto& session : all()) {
    if (which(*session)) session->close_by_server(error);
  }
}

void Sessions::interrupt_all(const protocol::AmqpError& error) {
  loop_.assert_home();
  for (const auto& session : all()) session->interrupt(error);
}

protocol::AmqpError shutdown_error() {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced,
                              "broker forced connection closure with reason 'shutdown'");
}

protocol::AmqpError vhost_removed_error(const std::string& vhost) {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced,
                              "vhost '" + vhost + "' is deleted");
}

}  // namespace leveret::server
