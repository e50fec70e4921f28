#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/entry.h"
#include "queue/page.h"
#include "queue/store/disk.h"
#include "queue/store/file_name.h"
#include "queue/store/message_record.h"
#include "queue/store/record_reader.h"

namespace leveret::queue::store {

// A page on its way to the disk.
struct PageWrite {
  StoreId queue = 0;
  PageNumber page = 0;
  std::shared_ptr<const std::vector<Entry>> run;
};

// A message as a page on the disk has it.
struct PageMessage {
  MessageSeq seq;
  MessageRef message;
  std::int64_t published_wall_ms = 0;
  std::uint32_t delivery_count = 0;
  bool redelivered = false;
};

// The files that hold pages. A file is written once, and removed when none of its pages is needed
// and no saved state speaks of it.
//
// Home: the worker. Any thread may read a page that has not been released.
class Segments {
 public:
  Segments(Disk& disk, std::function<std::uint64_t()> random)
      : disk_(disk), random_(std::move(random)) {}

  // Writes the pages into a new file and makes it durable; one location each, in their order.
  // `wall_minus_monotonic`: added to the entries' times. After a failure nothing is left behind.
  DiskResult<std::vector<PageLocation>> write(const std::vector<PageWrite>& pages,
                                              std::int64_t wall_minus_monotonic);
  // What of the page is sound, in order. What is not is reported, and the page's file is kept for
  // good. `queue`: 0 to take any.
  std::vector<PageMessage> read(StoreId queue, const PageLocation& where,
                                const std::function<void(const Damage&)>& on_damage);
  // The same, but empty if there is no descriptor or memory left to open the file with: nothing is
  // wrong with it.
  std::optional<std::vector<PageMessage>> try_read(
      StoreId queue, const PageLocation& where,
      const std::function<void(const Damage&)>& on_damage);
  // Whether all records of the page pass their checksums. Faster than read(), and reports nothing.
  bool is_intact(const PageLocation& where);

  // A page is not needed by its queue.
  void release(const PageLocation& where);
  // Removes files without needed pages: the last saved state does not speak of them.
  DiskFailure remove_unneeded();
  // They are set aside instead, now and when remove_unneeded() is called next.
  void keep_unneeded();

  // Recovery: a file that was found, and a page in it that the state speaks of.
  void adopt(const FileName& name);
  bool adopt_page(const PageLocation& where);
  std::uint32_t next_number() const { return next_number_; }
  void set_next_number(std::uint32_t number) { next_number_ = std::max(next_number_, number); }

  std::uint64_t bytes_written() const { return bytes_written_; }

 private:
  struct Segment {
    FileName name;
    std::uint32_t pages = 0;  // that are needed
    bool damaged = false;
  };

  // `may_wait`: try_read()'s way.
  std::optional<std::vector<PageMessage>> read(StoreId queue, const PageLocation& where,
                                               const std::function<void(const Damage&)>& on_damage,
                                               bool may_wait);
  std::optional<FileName> name_of(std::uint32_t segment);

  Disk& disk_;
  std::function<std::uint64_t()> random_;
  Mutex mutex_;
  std::map<std::uint32_t, Segment> segments_ LV_GUARDED_BY(mutex_);
  std::uint32_t next_number_ = 1;
  std::uint64_t bytes_written_ = 0;
};

}  // namespace leveret::queue::store
