#include <benchmark/benchmark.h>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <stdlib.h>
#include <string>
#include <string_view>
#include <vector>

#include "queue/store/disk/posix_disk.h"
#include "queue/store/journal.h"
#include "queue/store/records/crc32c.h"

// What a turn's messages cost on their way into the journal, without the disk: files are in
// /dev/shm, so a write is the system call and the kernel's copy.
namespace leveret::queue::store {
namespace {

class MemoryDirectory {
 public:
  MemoryDirectory() {
    if (::mkdtemp(path_.data()) == nullptr) throw std::runtime_error("cannot create " + path_);
  }
  ~MemoryDirectory() { std::filesystem::remove_all(path_); }
  MemoryDirectory(const MemoryDirectory&) = delete;
  MemoryDirectory& operator=(const MemoryDirectory&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_ = "/dev/shm/leveret-journal-bench.XXXXXX";
};

MessageRef make_message(std::int64_t body_bytes) {
  Message::Parts parts;
  parts.exchange = "exchange";
  parts.routing_key = "routing.key";
  parts.properties = std::string_view("\x10\x00\x02", 3);  // delivery-mode 2
  parts.persistent = true;
  return Message::create(parts, std::string(static_cast<std::size_t>(body_bytes), 'b'));
}

// Arguments: messages in a batch, bytes of a body.
void set_items(benchmark::State& state) {
  state.SetItemsProcessed(state.iterations() * state.range(0));
  state.SetBytesProcessed(state.iterations() * state.range(0) * state.range(1));
}

void batches(benchmark::internal::Benchmark* bench) {
  bench->ArgNames({"messages", "bytes"});
  for (const std::int64_t bytes : {16, 1024, 65536}) {
    for (const std::int64_t messages : {1, 16, 256}) bench->Args({messages, bytes});
  }
}

// One queue each, as most messages have.
void fill(RecordBatch* batch, std::int64_t messages, const MessageRef& message,
          std::vector<MessageTarget>* targets) {
  for (std::int64_t i = 0; i < messages; ++i) {
    ++targets->front().place.seq;
    batch->add_message({.published_wall_ms = 1'700'000'000'000}, message, *targets, {});
  }
}

void BM_EncodeBatch(benchmark::State& state) {
  const MessageRef message = make_message(state.range(1));
  const FileName file{.number = 1, .salt = 42};
  RecordBatch batch;
  std::vector<MessageTarget> targets{{{1, 0}, 0, false}};
  for (auto _ : state) {
    fill(&batch, state.range(0), message, &targets);
    batch.seal(file, 4096);
    benchmark::DoNotOptimize(batch.parts().data());
    batch.clear();
  }
  set_items(state);
}
BENCHMARK(BM_EncodeBatch)->Apply(batches);

void BM_AppendBatch(benchmark::State& state) {
  const MemoryDirectory directory;
  const auto disk = open_posix_disk(directory.path());
  std::uint64_t salt = 1;
  Journal journal(**disk, {.random = [&salt] { return salt++; }}, 1);
  const MessageRef message = make_message(state.range(1));
  RecordBatch batch;
  std::vector<MessageTarget> targets{{{1, 0}, 0, false}};
  for (auto _ : state) {
    fill(&batch, state.range(0), message, &targets);
    const auto appended = journal.append(batch);
    if (appended.outcome != Journal::Outcome::kWritten) {
      state.SkipWithError("the journal cannot be written: is /dev/shm full?");
      break;
    }
    batch.clear();
    if (!journal.has_next() || journal.closed_files().size() > 1) {
      // What the journal thread and the worker do meanwhile.
      state.PauseTiming();
      journal.sync();
      journal.retire(journal.current_file() - 1);
      journal.prepare();
      state.ResumeTiming();
    }
  }
  journal.close();
  set_items(state);
}
BENCHMARK(BM_AppendBatch)->Apply(batches);

// Acknowledgements: one record for what a turn settled of a queue. Argument: runs of one message
// each, the worst case.
void BM_EncodeSettles(benchmark::State& state) {
  std::vector<SettleRun> runs;
  for (std::int64_t i = 0; i < state.range(0); ++i) {
    runs.push_back({{1, static_cast<std::uint64_t>(i) * 2}, 1});
  }
  const FileName file{.number = 1, .salt = 42};
  RecordBatch batch;
  for (auto _ : state) {
    batch.add_settles(runs);
    batch.seal(file, 4096);
    benchmark::DoNotOptimize(batch.parts().data());
    batch.clear();
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}
BENCHMARK(BM_EncodeSettles)->Arg(1)->Arg(256);

void BM_Crc32c(benchmark::State& state) {
  const std::string data(static_cast<std::size_t>(state.range(0)), 'd');
  std::uint32_t crc = 0;
  for (auto _ : state) benchmark::DoNotOptimize(crc = crc32c(crc, data.data(), data.size()));
  state.SetBytesProcessed(state.iterations() * state.range(0));
}
BENCHMARK(BM_Crc32c)->Arg(16)->Arg(64)->Arg(1024)->Arg(65536);

}  // namespace
}  // namespace leveret::queue::store
