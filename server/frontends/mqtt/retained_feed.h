#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/mqtt/packets.h"
#include "server/core/retained/retained_message.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/queue_position.h"
#include "server/frontends/mqtt/queued_updates.h"

namespace leveret::server::mqtt {

class MqttConnection;

// Reads the retained messages of new subscriptions, one batch at a time. Outbound sends them at the
// position that the session's queue had at SUBSCRIBE, and later messages wait in that queue. With a
// ledger, each search is a note in it, and the next connection continues the search.
//
// A value must not overtake the updates of its topic that wait in the queue. It is postponed: a
// search for that one topic follows them, and sends the value unless the queue has delivered it.
//
// Lifetime: owned by the connection's Outbound until is_done().
class RetainedFeed {
 public:
  static constexpr std::string_view kNoteKind = "search";

  explicit RetainedFeed(MqttConnection& connection)
      : connection_(connection), updates_(connection) {}

  // For Subscriptions.

  // Returns the seq of the first message that follows the retained ones. start() must follow.
  // REQUIRES: the binding is installed.
  MessageSeq add(const std::string& filter, const protocol::mqtt::SubscriptionOptions& options);
  // Runs then(), perhaps at once, when the added searches are stored. Until then they send
  // nothing, and the client's input is held.
  void start(std::function<void()> then);
  void remove(const std::string& filter);

  // For Outbound.

  void restore(const Ledger::Note& note);
  void note_admitted(const Delivery& delivery) { updates_.note_admitted(delivery); }
  // Of the first search. Null: there is none.
  const QueuePosition* position() const;
  // Takes one step of the first search, which may offer an addressed copy to admit(). Returns false
  // if admit() does, or if the search has to wait. REQUIRES: position() has been reached.
  bool advance(const std::function<bool(const queue::MessageRef&)>& admit);
  // Stores the progress, and reads the next batch if that is due.
  void flush();
  bool is_done() const { return searches_.empty() && !is_reading_ && starting_ == 0; }

 private:
  // The moment at which some subscriptions were made.
  struct Moment {
    QueuePosition position;
    std::uint64_t change = 0;  // the store's last one
    bool is_started = false;
    // Hashes of the messages that were stored before this moment, but queued after it.
    std::set<std::size_t> late = {};
  };
  struct Search {
    std::string filter;
    protocol::mqtt::SubscriptionOptions options;
    std::shared_ptr<Moment> moment;
    std::string cursor = {};  // the smallest topic that is still to be sent
    MessageSeq marker = {};
    bool is_restored = false;
    bool has_advanced = false;  // since its note was written
    // These are for a postponed value.
    std::string topic = {};
    std::optional<std::uint64_t> loss_mark = {};  // see QueuedUpdates; empty after a reconnect
    bool is_queued = false;  // The queue delivers the value unless that mark changes.
  };
  struct Found {
    std::uint64_t search = 0;
    RetainedBatch batch;
    std::size_t taken = 0;
  };

  Search& insert(std::uint64_t number, Search search);
  void erase(std::uint64_t number);
  void erase_if(std::string_view filter, const std::function<bool(const Search&)>& condition);
  void save(std::uint64_t number, Search& search);
  void find_late_messages(Moment& moment) const;
  void read();
  // True: the value is not sent now, because the queue or a later search delivers it.
  bool yields_to_queue(const Search& search, const RetainedMessage& retained);
  void postpone(const Search& search, const std::string& topic, MessageSeq after, bool is_queued);
  // Null: the message is left out.
  queue::MessageRef copy_for(const Search& search, const RetainedMessage& retained) const;

  MqttConnection& connection_;
  QueuedUpdates updates_;
  std::map<std::uint64_t, Search> searches_;  // by number, in the order of the subscriptions
  std::set<std::pair<std::string_view, std::uint64_t>> by_filter_;  // views into searches_
  std::uint64_t last_number_ = 0;
  std::shared_ptr<Moment> adding_;  // between add() and start()
  std::list<Found> found_;          // for the first searches
  MonotonicMs found_at_ = 0;
  std::size_t starting_ = 0;  // calls of start() that have not answered yet
  bool is_reading_ = false;
};

}  // namespace leveret::server::mqtt
