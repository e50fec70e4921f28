#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/stream_arguments.h"
#include "queue/consumer_set.h"
#include "queue/effects.h"
#include "queue/stream/log.h"

namespace leveret::queue::stream {

// The consumers of one stream, each at its own place. Those that resume under one tag are a group,
// of which one reads at a time. Used on the log's loop.
class Readers {
 public:
  // A stream remembers so many tags; beyond that it forgets the one that is furthest behind.
  static constexpr std::size_t kTagsMax = 10'000;

  // What a consumer's filter says about a message.
  struct Filtered {
    bool accepted = true;
    bool too_costly = false;  // it could not decide
    std::size_t cost = 0;     // in the unit of next()'s budget
  };
  struct Terms {
    ConsumerSpec spec;
    config::StreamReading reading;
    std::string tag;
    std::function<Filtered(const Message&)> accepts;  // empty: all
  };
  struct Place {
    ConsumerId id;
    Offset next = 0;
    std::uint32_t unacked = 0;
    bool active = false;
  };

  // `share` chooses who of a group reads, so that streams with consecutive ones spread over it.
  // on_ready(): next() may have something again.
  Readers(Log& log, Positions positions, std::uint64_t share, std::function<void()> on_ready);

  // `end`: behind the last message that was published, be it not yet in the log.
  ConsumerId add(Terms terms, Offset end, std::int64_t wall_ms);
  // What it has got may still be settled.
  void remove(ConsumerId id);
  void set_paused(ConsumerId id, bool paused);
  // Gives credit back. Unless it is `done`, its consumer goes on from that message.
  void settle(MessageSeq seq, bool done);
  // Whether that delivery went to a consumer whose position is stored under its tag.
  bool resumes(MessageSeq seq);
  // More is committed, or a read that has failed may be tried again.
  void wake();

  // Fills in a kDeliver. Each message that is looked at takes one of *budget. False: there is none,
  // or no budget. Fills in a kCancelConsumer if a filter is too costly: the caller removes that
  // consumer, whose position stays before the message.
  bool next(std::size_t* budget, Effect* delivery);

  std::size_t size() const { return present_; }
  // None is there, and none has anything to settle.
  bool idle() const { return readers_.empty(); }
  // By id.
  std::vector<Place> places() const;
  // Of the tags, as of now: the first offset that is not acknowledged.
  const Positions& positions();

 private:
  struct Reader : Terms {
    ConsumerId id = {};
    Wanted wanted = {};
    ChunkRef chunk = {};
    std::size_t at = 0;  // in the chunk
    std::uint32_t unacked = 0;
    std::multiset<Offset> open = {};  // the same, of one that resumes
    bool paused = false;
    bool gone = false;
    bool active = true;
    bool listed = false;  // in one of ready_, at_end_ and waiting_, or being read for

    bool resumes() const { return reading.start == config::StreamReading::Start::kResume; }
    bool may_take() const { return active && !paused && !gone && unacked < spec.prefetch; }
  };
  struct Group {
    std::vector<Reader*> members;
    Reader* holder = nullptr;  // of the position; it may be gone, or about to hand over
  };

  Reader* find(std::uint64_t id);
  void list(Reader& reader);
  void forget_if_done(const Reader& reader);
  // False: it has to wait, and is listed for that.
  bool has_item(Reader& reader);
  static Filtered wants(const Reader& reader, const Message& message);
  void read_for_next();
  // Lets the member whose turn it is read, once the one before has nothing open.
  void elect(const std::string& tag);
  void note_position(const Reader& reader);

  Log& log_;
  Positions positions_;
  const std::uint64_t share_;
  const std::function<void()> on_ready_;
  boost::unordered_flat_map<std::uint64_t, std::unique_ptr<Reader>>
      readers_;  // by the low bits of their ids
  std::map<std::string, Group> groups_;
  std::deque<std::uint64_t> ready_, waiting_;  // ids; the latter wait for the disk
  std::set<std::uint64_t> at_end_;
  std::uint64_t last_id_ = 0;
  std::size_t present_ = 0;
  std::size_t burst_ = 0;  // messages that the first of ready_ has had in a row
  bool reading_ = false;
};

}  // namespace leveret::queue::stream
