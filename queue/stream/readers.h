#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/stream_arguments.h"
#include "queue/containers/consumer_set.h"
#include "queue/effects.h"
#include "queue/stream/log.h"

namespace leveret::queue::stream {

// The consumers of one stream, each with its own offset. Consumers that resume under the same tag
// form a group, in which only one member is active at a time. Only the log's loop may use this
// class.
class Readers {
 public:
  // The limit of stored positions. A new tag beyond it replaces the tag that is furthest behind.
  static constexpr std::size_t kTagsMax = 10'000;

  // The result of a consumer's filter for one message.
  struct Filtered {
    bool accepted = true;
    bool too_costly = false;  // The filter reached its work limit before it had a result.
    std::size_t cost = 0;     // in the unit of next()'s budget
  };
  struct Terms {
    ConsumerSpec spec;
    config::StreamReading reading;
    std::string tag;
    // If this is empty, all messages are accepted.
    std::function<Filtered(const Message&)> accepts;
  };
  struct Progress {
    ConsumerId id;
    Offset next = 0;
    std::uint32_t unacked = 0;
    bool active = false;
    std::optional<std::uint32_t> credit = {};  // Empty: the consumer grants none.
  };

  // `share` chooses the active member of each group. Streams with consecutive values choose
  // different members, which spreads the load. on_ready() is called when next() may have a delivery
  // again.
  Readers(Log& log, Positions positions, std::uint64_t share, std::function<void()> on_ready);

  // `end` is the offset after the last published message, even if that is not in the log yet.
  ConsumerId add(Terms terms, Offset end, std::int64_t wall_ms);
  // The consumer's unacked deliveries may still be settled afterwards.
  void remove(ConsumerId id);
  void set_paused(ConsumerId id, bool paused);
  // For a consumer with grants_credit: see GrantedCredit::grant(). `end` is as for add(). A drain
  // waits for the messages before it, and not for those that are published later.
  void grant_credit(ConsumerId id, std::uint64_t total, Offset end);
  Supply supply_of(ConsumerId id, Offset end);
  // Returns credit to the consumer. If `done` is false, the consumer goes back to that message.
  void settle(MessageSeq seq, bool done);
  // Whether that delivery went to a consumer whose position is stored under its tag.
  bool resumes(MessageSeq seq);
  // Must be called when more messages are committed, and to retry reads that have failed.
  void wake();

  // Fills in the next kDeliver effect, and charges *budget for each message that it examines.
  // Returns false if there is no delivery or no budget. If a filter is too costly, the effect is a
  // kCancelConsumer instead. The caller must then remove that consumer, whose position stays before
  // the message.
  bool next(std::size_t* budget, Effect* delivery);

  std::size_t size() const { return consumer_count_; }
  // Whether there are no consumers and no unacked deliveries of removed ones.
  bool idle() const { return readers_.empty(); }
  // The result is sorted by consumer id.
  std::vector<Progress> progress() const;
  // Returns the first unacknowledged offset of each tag.
  const Positions& positions();

 private:
  // Each unacked delivery takes memory in its channel, whatever the granted credit allows.
  static constexpr std::uint32_t kUnackedMax = 1 << 20;

  struct Reader : Terms {
    ConsumerId id = {};
    Wanted wanted = {};
    ChunkRef chunk = {};
    std::size_t at = 0;  // The position of the next item in `chunk`, in bytes.
    std::uint32_t unacked = 0;
    std::multiset<Offset> unacked_offsets = {};  // Only a consumer that resumes records these.
    GrantedCredit credit = {};
    Offset end_at_grant = 0;
    bool paused = false;
    bool removed = false;
    bool active = true;
    // The reader is in ready_, at_end_ or waiting_, or its disk read is running.
    bool scheduled = false;

    bool resumes() const { return reading.start == config::StreamReading::Start::kResume; }
    bool has_credit() const {
      return unacked < spec.prefetch || (credit.left() > 0 && unacked < kUnackedMax);
    }
    bool may_take() const { return active && !paused && !removed && has_credit(); }
  };
  struct Group {
    std::vector<Reader*> members;
    // The member that owns the position. It may have been removed, or be about to hand over.
    Reader* holder = nullptr;
  };

  Reader* find(std::uint64_t id);
  void schedule(Reader& reader);
  void forget_if_done(const Reader& reader);
  // Returns false if the reader has to wait. The reader is then in at_end_ or waits for the disk.
  bool has_item(Reader& reader);
  static Filtered apply_filters(const Reader& reader, const Message& message);
  void read_for_next();
  // Activates the chosen member of the group, once the previous one has no unacked deliveries.
  void elect(const std::string& tag);
  void update_position(const Reader& reader);

  Log& log_;
  Positions positions_;
  const std::uint64_t share_;
  const std::function<void()> on_ready_;
  // The key is the low bits of the reader's id.
  boost::unordered_flat_map<std::uint64_t, std::unique_ptr<Reader>> readers_;
  std::map<std::string, Group> groups_;
  std::deque<std::uint64_t> ready_, waiting_;  // Reader ids. Those in waiting_ wait for the disk.
  std::set<std::uint64_t> at_end_;
  std::uint64_t last_id_ = 0;
  std::size_t consumer_count_ = 0;
  std::size_t burst_ = 0;  // How many messages the first reader of ready_ has had in a row.
  bool reading_ = false;
};

}  // namespace leveret::queue::stream
