#include "server/ha/replication/warm_standby.h"

#include <gtest/gtest.h>
#include <optional>
#include <rapidcheck/gtest.h>
#include <set>
#include <spdlog/spdlog.h>

#include "queue/stream/segment.h"
#include "rig.h"
#include "server/ha/replication/tapped_disk.h"

namespace leveret::replication::warm_standby_test {
namespace {

using queue::store::below, queue::store::FakeDisk, queue::store::Random;

// Makes every kind of change that a broker can make, to files with reused and with unique names.
class Source {
 public:
  explicit Source(Random& random) : random_(random) { restart(); }

  void restart() {
    backlog_.emplace(7, Rig::kSmall, [this] { return random_(); });
    tapped_.emplace(disk, *backlog_);
    snapshots_.emplace(disk, random_(),
                       SnapshotSource::Callbacks{[this] { return backlog_->position(); }, nullptr});
  }

  void change() {
    const std::vector<std::string> names = list_replicated(disk);
    const std::string name = names.empty() ? "" : names[below(random_, names.size())];
    const std::uint64_t what = name.empty() ? 0 : below(random_, 12);
    using queue::store::FileName;
    if (what == 7) {
      const FileName journal{.number = static_cast<std::uint32_t>(++drafts_)};
      must(tapped_->open(journal.text(), Disk::OpenMode::kCreate));
    } else if (what == 2 && name.starts_with("journal-")) {
      must(tapped_->rename(name, FileName::parse(name).value().as_segment().value().text()));
    } else if (what < 2) {
      const queue::stream::Segment draft{1, ++drafts_};
      static_cast<void>(tapped_->open(what == 0 ? "stream-1.positions.new" : draft.file(".new"),
                                      Disk::OpenMode::kCreate));
    } else if (what < 4 && name.ends_with(".new")) {
      const std::string stem = name.substr(0, name.size() - 4);
      must(tapped_->rename(name, is_unique(name) ? stem + ".log" : stem));
    } else if (what == 4) {
      must(tapped_->remove(name));
    } else {
      const auto file = must(tapped_->open(name, Disk::OpenMode::kReadWrite));
      const std::uint64_t at = below(random_, 1500);
      must(what == 5 ? file->truncate(at)
           : what == 6
               ? file->allocate(at)
               : write_bytes(*file, at,
                             std::string(1 + below(random_, 700), static_cast<char>(random_()))));
    }
    moments.insert(files_of(disk));
  }

  std::string answer(const std::string& request) {
    const auto pull = decode<Pull>(request);
    return pull ? encode(backlog_->answer(*pull)) : snapshots_->answer(request).value();
  }

  FakeDisk disk;
  std::set<Files> moments{{}};

 private:
  Random& random_;
  std::optional<Backlog> backlog_;
  std::optional<TappedDisk> tapped_;
  std::optional<SnapshotSource> snapshots_;
  std::uint64_t drafts_ = 0;
};

// Returns the files after a takeover, or nothing if a broker would refuse to start from them.
std::optional<Files> after_takeover(FakeDisk& disk) {
  FakeDisk clone;
  for (const std::string& name : must(disk.list()))
    clone.put(name, must(read_entire_file(disk, name)));
  try {
    // Nothing but the log has changed these files.
    RC_ASSERT(apply_entire_log(clone).difference == "");
  } catch (const ReplicaError&) {
    return std::nullopt;
  }
  end_replica(clone);
  RC_ASSERT(!is_replica(clone));
  return files_of(clone);
}

RC_GTEST_PROP(WarmStandby, IsAtEveryPowerCutTheSourceOfSomeMomentAndInTheEndTheSourceAsItIs,
              (std::uint64_t seed)) {
  spdlog::set_level(spdlog::level::warn);
  Random random(seed);
  Source source(random);
  FakeDisk disk(seed);
  bool was_consistent = false;
  constexpr int kStarts = 8;
  for (int start = 1; start <= kStarts; ++start) {
    const bool is_last = start == kStarts;
    disk.crash_after(is_last ? 0 : 1 + below(random, 200));
    try {
      Rig rig(disk, random);
      WarmStandby copy(rig.env, "copy", "source",
                       {[] {}, [](const std::string& why) { RC_FAIL(why); }});
      for (int i = 0; i < (is_last ? 2000 : 80); ++i) {
        // A burst exceeds what the source keeps in its backlog.
        for (std::uint64_t n = is_last                  ? 0
                               : below(random, 40) == 0 ? 20
                                                        : below(random, 4) / 3;
             n > 0; --n)
          source.change();
        if (!is_last && below(random, 150) == 0) source.restart();
        rig.clock.advance(100);
        copy.tick();
        rig.step();
        for (const std::string& request : std::exchange(rig.sent, {}))
          copy.receive(source.answer(request));
      }
    } catch (const queue::store::PowerCut&) {
    }
    disk.crash(random);
    const std::optional<Files> files = after_takeover(disk);
    RC_ASSERT((files ? source.moments.contains(*files) : !was_consistent));
    was_consistent = files.has_value();
    if (is_last) RC_ASSERT(files == files_of(source.disk));
  }
}

TEST(Backlog, KeepsNothingWhileNobodyFollows) {
  Backlog backlog(7, Rig::kSmall, [] { return 2; });
  int recorded = 0;
  const auto add = [&recorded](std::string* batch) {
    ++recorded;
    batch->append(200, 'x');
  };
  backlog.record(add);
  EXPECT_EQ(recorded, 0);
  const LogId begin = backlog.position().log_id;
  for (int i = 0; i < 1000; ++i) backlog.record(add);
  EXPECT_GT(recorded, 0);
  EXPECT_LT(recorded, 20);
  EXPECT_TRUE(backlog.answer({"copy", 7, begin}).needs_snapshot);
}

}  // namespace
}  // namespace leveret::replication::warm_standby_test
