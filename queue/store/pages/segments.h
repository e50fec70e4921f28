#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/entry.h"
#include "queue/paging/page.h"
#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/records/message_record.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

class DiskBudget;

// The bytes from `begin` to `end` of a journal file.
struct JournalRange {
  std::uint32_t file = 0;
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

// A page on its way to the disk.
struct PageWrite {
  StoreId queue = 0;
  PageNumber page = 0;
  std::shared_ptr<const std::vector<Entry>> run;
  std::optional<JournalRange> hint = std::nullopt;  // where the journal may have it already
};

// A message as a page on the disk has it.
struct PageMessage {
  MessageSeq seq;
  MessageRef message;
  std::int64_t published_wall_ms = 0;
  std::uint32_t delivery_count = 0;
  bool redelivered = false;
  bool transient = false;

  // For writing the message to another page, with a `wall_minus_monotonic` of 0.
  Entry to_entry() &&;
};

struct PageRead {
  std::vector<PageMessage> messages;
  DiskFailure error;  // Messages that may be intact are missing; see DiskError::may_pass().
};

// By segment number: the bytes that live messages need. A shared image counts for each queue.
using SegmentUse = std::map<std::uint32_t, std::uint64_t>;

// The files that hold pages. A file is written once, and removed when no page needs it
// and no saved state speaks of it. A large message that is in a file already is not written again:
// its page refers to that record, and so needs that file too. A page may also lie in a journal
// file, which becomes a segment when the journal retires it; see journal_pages.h.
//
// Home: the worker. Any thread may read a page that has not been released.
class Segments {
 public:
  Segments(Disk& disk, std::function<std::uint64_t()> random,
           std::uint64_t shared_body_bytes = kSharedBodyBytes)
      : disk_(disk), random_(std::move(random)), shared_body_bytes_(shared_body_bytes) {}

  // From now on, write() fails instead of taking space that others have claimed there.
  void set_budget(DiskBudget& budget) { budget_ = &budget; }

  // Writes the pages into a new file and makes it durable; one location each, in their order.
  // `wall_minus_monotonic`: added to the entries' times. After a failure nothing is left behind.
  DiskResult<std::vector<PageLocation>> write(const std::vector<PageWrite>& pages,
                                              std::int64_t wall_minus_monotonic);
  // Makes a page of the journal's own records, if the page's hint leads to them. `written`: how
  // many
  // bytes of that file are complete. The page is durable with the journal's next sync.
  std::optional<PageLocation> keep_in_journal(const PageWrite& page, const FileName& file,
                                              std::uint64_t written,
                                              std::int64_t wall_minus_monotonic);
  // Call it for a journal file that no saved state replays. If pages need the file, it is renamed
  // to a segment. Otherwise the result is false, and the caller removes it.
  DiskResult<bool> take_over(const FileName& journal_file, bool is_damaged);

  // The valid messages of the page, in order. A wrong checksum or a missing file is reported, and
  // the file is set aside later. A read with an error reports nothing. `queue`: 0 to take any.
  // `only`: if not null, other messages are left out.
  PageRead try_read(StoreId queue, const PageLocation& where,
                    const std::function<void(const Damage&)>& on_damage,
                    const SeqSet* only = nullptr);
  // The same, but it gets all that it can despite an error, and the file then counts as damaged.
  PageRead salvage(StoreId queue, const PageLocation& where,
                   const std::function<void(const Damage&)>& on_damage);
  std::vector<PageMessage> read(StoreId queue, const PageLocation& where,
                                const std::function<void(const Damage&)>& on_damage) {
    return salvage(queue, where, on_damage).messages;
  }
  // Whether all records of the page pass their checksums. Faster than read(), and reports nothing.
  // It does not check shared images.
  bool is_intact(const PageLocation& where);
  // Whether the page needs a file that is missing, or in which a read has found damage.
  bool needs_damaged_file(const PageLocation& where);
  std::optional<FileName> name_of(std::uint32_t segment);

  // Chooses the files to compact, the emptiest first, and vacates exactly those. There are none
  // unless the files take more than three times their `use` plus `slack_bytes`. Files with numbers
  // from `first_unknown` on are newer than `use`, and do not count.
  std::vector<std::uint32_t> choose_sparse(const SegmentUse& use, std::uint32_t first_unknown,
                                           std::uint64_t slack_bytes);
  // The former journal files of which pages have never filled two thirds. They are always worth
  // compacting, which only makes up for the copy that their pages were spared.
  std::vector<std::uint32_t> underused();
  // New pages will not refer to this file. An image that is copied out of it stays shared.
  void vacate(std::uint32_t segment);
  bool has_free_space(std::uint64_t bytes);

  // A page is not needed by its queue.
  void release(const PageLocation& where);
  // Removes files without needed pages: the last saved state does not speak of them.
  DiskFailure remove_unneeded();
  // They are set aside instead, now and when remove_unneeded() is called next.
  void keep_unneeded();

  // Recovery: a segment or journal file that was found, and a page in it that the state speaks of.
  // `format`: that of the state.
  void adopt(const FileName& name, std::uint32_t format = kFirstFormat);
  bool adopt_page(const PageLocation& where);
  std::uint32_t next_number() const { return next_number_; }
  void set_next_number(std::uint32_t number) { next_number_ = std::max(next_number_, number); }

  std::uint64_t bytes_written() const { return bytes_written_; }
  std::uint64_t references_written() const { return references_written_; }
  // Any thread may call the next four functions, which take no lock.
  std::uint64_t bytes_on_disk() const { return bytes_on_disk_; }
  // The format version that the present files may need, and the newest one that may be written.
  std::uint32_t format() const {
    if (had_format_4_) return kSharedBodyFormat;
    return compact_files_ > 0 ? kCompactFormat : kFirstFormat;
  }
  std::uint32_t format_limit() const {
    return std::max(format(), std::min(disk_.format_limit(), max_format_.load()));
  }
  void set_max_format(std::uint32_t format) { max_format_ = format; }

 private:
  struct Segment {
    FileName name;            // that of a journal file until take_over()
    std::uint64_t bytes = 0;  // 0 until then
    std::uint32_t format = kFirstFormat;
    std::uint32_t pages = 0;        // that need it
    std::uint64_t paged_bytes = 0;  // of all pages that it has had
    bool is_underused = false;
    bool damaged = false;
    bool vacated = false;
    std::map<std::uint32_t, BodyRecord> copies = {};  // Where its images have gone, by offset.
  };

  void add(const Segment& segment);
  std::uint64_t size_of(const FileName& name);
  // The size from which a body is shared, for a file with these pages.
  std::uint64_t least_shared_bytes(const std::vector<PageWrite>& pages);
  void count_page(const PageLocation& where);
  // Returns a copy of the body that a record at `here` may refer to. If there is none, that record
  // must have the image, and later ones will refer to it.
  std::optional<BodyRecord> find_or_place_image(Message& message, ImagePlace here);
  using Flaws = std::vector<std::pair<std::uint32_t, Damage>>;  // by segment, without file names
  // Ends at the first error unless it `is_thorough`. Errors are among the flaws too.
  PageRead read_records(StoreId queue, const PageLocation& where, const SeqSet* only,
                        bool is_thorough, Flaws* flaws);
  void report(Flaws flaws, const std::function<void(const Damage&)>& on_damage);

  Disk& disk_;
  DiskBudget* budget_ = nullptr;
  std::function<std::uint64_t()> random_;
  const std::uint64_t shared_body_bytes_;
  Mutex mutex_;
  std::map<std::uint32_t, Segment> segments_ LV_GUARDED_BY(mutex_);
  std::uint32_t next_number_ = 1;
  std::uint64_t bytes_written_ = 0;
  std::uint64_t references_written_ = 0;
  std::atomic<std::uint64_t> bytes_on_disk_{0};
  std::atomic<std::uint32_t> compact_files_{0};  // those of kCompactFormat
  std::atomic<std::uint32_t> max_format_{UINT32_MAX};
  std::atomic<bool> had_format_4_{false};  // for shared bodies, or a page in the journal
};

}  // namespace leveret::queue::store
