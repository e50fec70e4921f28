#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "config/access.h"
#include "exchange/route_snapshot.h"
#include "exchange/router.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "protocol/base/loop_affinity.h"
#include "queue/effects.h"
#include "queue/store/queue_store.h"
#include "server/amqp/runtime_settings.h"
#include "server/durability/solo_sync.h"
#include "server/loop/mail.h"
#include "server/loop/mailbox.h"
#include "server/loop/outboxes.h"
#include "server/loop/socket_events.h"

namespace leveret::server {

class Broker;
class DeadLetters;
class DurableStore;
class PublishAccounts;
class PublishRates;
class QueueHost;
class Session;

// One vhost as a loop sees it. Stays at its address until the vhost is deleted.
struct VhostView {
  std::string name;
  exchange::RouteSnapshotRef routes;
};

// One thread: the home of sessions and queues. Nothing but this thread touches them; other threads
// send mail.
//
// A turn: read the sockets that are ready (in large pieces), take the mail, pump queues, write to
// every touched session, send the collected mail. Turns repeat until nothing is left to do; only
// then the loop sleeps.
//
// The control loop has neither sessions nor queues, but an io_context for all else that a broker
// waits for: ports, signals, timers of its own.
class Loop {
 public:
  // The control loop has this index in `loops()` terms: one behind the last.
  Loop(Broker& broker, std::uint16_t index, std::uint16_t loop_count, const Clock& clock);
  ~Loop();

  void start(const std::string& thread_name);
  // Any thread. run() returns after the current turn.
  void stop();
  void join();
  // Runs turns on the calling thread until stop().
  void run();

  std::uint16_t index() const { return index_; }
  Broker& broker() { return broker_; }
  // REQUIRES: it is the control loop.
  boost::asio::io_context& io() { return *io_; }
  const LoopAffinity& affinity() const { return affinity_; }

  // Home loop only, from here on unless said otherwise.

  // Time of this turn.
  MonotonicMs now() const { return now_; }
  std::int64_t wall_ms() const { return clock_.wall_ms(); }
  // Not for the control loop, as all that sessions and queues need.
  SocketEvents& events() { return *events_; }
  // Runs it at that time or soon after. It cannot be taken back.
  void call_at(MonotonicMs at, std::function<void(Loop&)> call);

  // Sends at the end of the turn. `to` may be this loop, and is the control loop if it equals the
  // number of loops.
  void send(std::uint16_t to, Mail mail);
  // Sends what was collected so far; the end of a turn does the same. True if there was any.
  // While the journal cannot be written only the control loop is sent to.
  bool flush_outboxes();
  // Any thread. Wakes the loop if it sleeps.
  void deliver(std::vector<Mail>&& mails);

  // The store. Not for the control loop.
  void set_store(DurableStore& durable, std::unique_ptr<queue::store::QueueStore> store);
  queue::store::QueueStore& store() { return *store_; }
  DurableStore& durable() { return *durable_; }
  // Writes what was collected for the journal; a client may be told of it then. No effect if
  // nothing was. False: it could not be written, and what relies on it must wait.
  bool write_journal();
  // Whether the disk has space for a message of that size; a larger one would hold up all others.
  bool has_room(std::uint64_t bytes) const;
  // Some loop finds no space for its journal: what it has to say to others waits for that.
  bool store_is_full() const;
  // Flushes the session when the journal could be written.
  void hold_output(std::shared_ptr<Session> session) {
    held_sessions_.push_back(std::move(session));
  }
  // Sends it when all that was said to the store so far is durable; `accepted` becomes false if it
  // never will be.
  void send_when_durable(PublishedMail mail);
  // Publishers send faster than the disk takes what memory cannot hold, or than the journal gets
  // shorter: they are not read.
  bool holds_publishers() const { return holds_publishers_; }
  // Memory is short although queues have moved to the disk what they could: a consumer that has
  // much unacknowledged gets nothing until it acknowledges some of it, or memory is there again.
  bool holds_deliveries() const { return holds_deliveries_; }
  // See QueueOptions::thrifty.
  const bool* thrifty() const { return &thrifty_; }
  // To its channel, wherever that lives.
  void answer_published(const PublishedMail& mail);
  // The store has failed: nothing is confirmed any more.
  void fail_store();
  // Any thread. Wakes the loop if it waits for the journal.
  void wake_if_waiting();

  // Queues.
  QueueHost* find_queue(const QueueId& id);
  void add_queue(const QueueId& id, std::unique_ptr<QueueHost> host);
  void remove_queue(const QueueId& id);
  // The queue has ready messages and consumers with credit: pump it before the turn ends.
  void mark_dirty(QueueHost& host);
  // Calls host.on_timer() at `deadline`.
  void schedule(const QueueId& id, MonotonicMs deadline);
  const std::vector<std::unique_ptr<QueueHost>>& queues() const { return queues_; }

  // Sessions.
  Session* find_session(ConnectionId id);
  void add_session(std::shared_ptr<Session> session);
  // It lives to the end of the turn: whoever has called it may still be at work with it.
  void remove_session(ConnectionId id);
  // For another loop.
  std::shared_ptr<Session> take_session(ConnectionId id);
  std::vector<std::shared_ptr<Session>> sessions() const;
  // The session has output or confirms to write before the turn ends.
  void mark_dirty(Session& session);

  // Vhosts, access and settings as the control loop last published them.
  VhostView* find_vhost(std::string_view name);
  void install_routes(std::string_view vhost, exchange::RouteSnapshotRef routes);
  const std::shared_ptr<const config::AccessTable>& access() const { return access_; }
  void install_access(std::shared_ptr<const config::AccessTable> access);
  PublishAccounts& publish_accounts() { return *publish_accounts_; }
  void install_publish_rates(const PublishRates& rates);
  const std::shared_ptr<const RuntimeSettings>& shared_settings() const { return settings_; }
  void install_settings(std::shared_ptr<const RuntimeSettings> settings);
  // Set while a memory or disk alarm is on; see Alarms. Empty: none.
  const std::string& alarm() const { return alarm_; }
  void set_alarm(const std::string& reason, bool memory_low);

  exchange::Router& router() { return router_; }
  DeadLetters& dead_letters() { return *dead_letters_; }
  // Effect lists not in use; see EffectsLease.
  std::vector<std::unique_ptr<queue::Effects>>& idle_effects() { return idle_effects_; }
  // 256 KiB that whoever reads a socket may use until it returns to the loop.
  char* read_buffer() { return read_buffer_.get(); }
  static constexpr std::size_t kReadBufferBytes = 256 * 1024;
  // So much was read from a socket in this turn.
  void note_read(std::size_t bytes) { bytes_read_ += bytes; }
  // Working memory for routes, reused by every publish.
  std::vector<QueueId>& route_scratch() { return route_scratch_; }

 private:
  // A turn that has read less was for clients that send little.
  static constexpr std::size_t kSmallTurnBytes = 64 * 1024;

  struct Timer {
    MonotonicMs at;
    QueueId queue;
    bool operator>(const Timer& other) const { return at > other.at; }
  };
  struct Call {
    MonotonicMs at;
    std::function<void(Loop&)> call;
    bool operator>(const Call& other) const { return at > other.at; }
  };

  void run_control();
  void run_sessions();
  // How many.
  int handle_events();
  // `handled`: how many events of this turn. True: there is more to do.
  bool finish_turn(int handled);
  bool has_more_to_do();
  void refresh_now() { now_ = clock_.now_ms(); }
  // Has the journal synced if somebody waits for that. `quiet`: see SoloSync::note_turn(). False: a
  // later turn does it, for sockets are ready whose publishes are to share it, or somebody else is
  // syncing, who wakes this loop.
  bool request_sync(bool quiet);
  // On this thread, which writes to its clients before. False: somebody else is syncing, who wakes
  // this loop.
  bool sync_here();
  void flush_sessions();
  void wake();
  // What was waiting for the journal and is durable.
  void run_durable();
  // Moves messages to the disk if they take too much memory.
  void page_out();
  // The same, of so many bytes at least.
  void page_out_largest(std::uint64_t wanted);
  void hold_publishers(bool hold);
  void hold_deliveries(bool hold);
  // Has the state saved so that the disk space of what was consumed comes back.
  void free_space();
  void tick_sessions();
  void handle(Mail& mail);
  void handle_publish(PublishMail& mail);
  void run_due_timers();
  // Until something is due.
  int sleep_ms() const;

  Broker& broker_;
  const std::uint16_t index_;
  const Clock& clock_;
  LoopAffinity affinity_;
  std::unique_ptr<boost::asio::io_context> io_;  // the control loop's
  std::unique_ptr<SocketEvents> events_;         // of the others
  std::thread thread_;
  std::atomic<bool> stop_{false};

  Mailbox<Mail> mailbox_;
  std::atomic<bool> wake_posted_{false};

  MonotonicMs now_ = 0;
  MonotonicMs tick_due_ = 0;  // 0: there was none yet
  std::size_t bytes_read_ = 0;
  bool only_publishers_wait_ = false;  // each socket of this turn has brought a publish to confirm
  Outboxes<Mail> outboxes_;

  DurableStore* durable_ = nullptr;
  std::unique_ptr<queue::store::QueueStore> store_;
  std::vector<PublishedMail> confirms_of_turn_;
  std::deque<std::pair<queue::store::JournalPosition, PublishedMail>> confirms_;
  queue::store::JournalPosition durable_seen_ = 0;  // by run_durable()
  std::atomic<bool> waits_for_journal_{false};
  bool sync_wanted_ = false;
  SoloSync solo_sync_;
  bool journal_full_ = false;  // the last write found no space, or failed
  std::vector<std::shared_ptr<Session>> held_sessions_;
  bool holds_publishers_ = false;
  MonotonicMs freed_at_ = 0;       // when free_space() asked last
  MonotonicMs paged_at_ = 0;       // when page_out() looked last
  MonotonicMs look_again_at_ = 0;  // not before that at each queue
  int smaller_pages_ = 0;          // times that their sizes were halved for want of large queues
  bool thrifty_ = false;
  bool holds_deliveries_ = false;

  std::vector<std::unique_ptr<QueueHost>> queues_;  // by QueueId::index
  std::vector<std::uint32_t> generations_;
  std::vector<QueueId> dirty_queues_;
  std::vector<QueueId> pumping_;
  std::vector<Timer> timers_;  // heap
  std::vector<Call> calls_;    // heap

  boost::unordered_flat_map<ConnectionId, std::shared_ptr<Session>, std::hash<ConnectionId>>
      sessions_;
  std::vector<std::shared_ptr<Session>> gone_sessions_;
  std::vector<std::shared_ptr<Session>> dirty_sessions_;
  std::vector<std::shared_ptr<Session>> flushing_;

  std::unordered_map<std::string, std::unique_ptr<VhostView>> vhosts_;
  std::shared_ptr<const config::AccessTable> access_;
  std::shared_ptr<const RuntimeSettings> settings_;
  std::string alarm_;
  bool memory_low_ = false;  // by that alarm
  exchange::Router router_;
  std::unique_ptr<char[]> read_buffer_;
  std::vector<QueueId> route_scratch_;
  std::unique_ptr<DeadLetters> dead_letters_;
  std::unique_ptr<PublishAccounts> publish_accounts_;
  std::vector<std::unique_ptr<queue::Effects>> idle_effects_;
};

}  // namespace leveret::server
