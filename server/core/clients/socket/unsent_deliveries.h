#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/queues/delivery/auto_ack.h"
#include "server/runtime/net/output_queue.h"

namespace leveret::server {

// The messages in one connection's output that no queue would deliver again: deliveries without
// acks, and direct replies. It knows where each one ends, and forgets it when that byte is written.
//
// A relayed publish has no Message. Its bytes are in the output, so this keeps only their place.
// Consecutive ones of a queue form a run, which costs no more than a single one.
class UnsentDeliveries {
 public:
  // `output` must outlive this. Nothing may leave it without note_written() or take().
  explicit UnsentDeliveries(OutputQueue& output) : output_(output) {}

  // These three are for the message that was just added to the output.
  void add(AutoAcked&& delivery) {
    deliveries_.push_back({written_ + output_.size(), std::move(delivery)});
  }
  void add_reply() { add({}); }
  // `size_before`: that of the output without it. `queue` must have one address
  // until end_run(). REQUIRES: the message has no borrowed bytes.
  void add_relayed(std::size_t size_before, const QueueId& queue, MessageSeq seq,
                   const Loop& loop) {
    if (size_before != run_end_ || seq.value != run_seq_ + run_step_ || &queue != run_queue_)
        [[unlikely]]
      begin_run(size_before, queue, seq, loop);
    run_end_ = output_.size();
    run_seq_ = seq.value;
  }
  // The messages of a run share their time, so call this in each loop iteration that adds one. It
  // must also precede each write.
  void end_run();

  // A write has removed `bytes` from the output. `buffer_before` is what its buffer had before.
  void note_written(std::size_t bytes, std::string_view buffer_before);
  bool empty() const { return deliveries_.empty() && runs_.empty(); }
  // About how many bytes it keeps allocated besides the output.
  std::size_t memory() const;
  // Gives the memory of the lists back. REQUIRES: empty().
  void release();

  struct Unsent {
    std::vector<AutoAcked> deliveries;
    std::uint64_t replies = 0;
  };
  // Makes a message of the relayed delivery at the start of *bytes, and removes that from there.
  using ReadRelayed = std::function<queue::MessageRef(std::string_view* bytes)>;
  // The output is about to be dropped. Its first `sent_bytes` count as written.
  Unsent take(std::size_t sent_bytes, const ReadRelayed& read_relayed);

 private:
  // Positions count all bytes that the output has ever had.
  struct Delivery {
    std::uint64_t end = 0;
    AutoAcked what;  // without a message: a direct reply
  };
  struct Run {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    std::uint64_t begin_in_buffer = 0;  // This one counts only the bytes that are not borrowed.
    QueueId queue;
    MessageSeq first_seq;
    MonotonicMs published_at = 0;
    std::uint64_t step = 1;  // between its seqs; more if the queue's consumers take turns
  };

  // Lets the second message of a run set its step instead.
  void begin_run(std::size_t size_before, const QueueId& queue, MessageSeq seq, const Loop& loop);

  OutputQueue& output_;
  // The run that can still grow is the last of runs_, and gets its end in end_run().
  const QueueId* run_queue_ = nullptr;  // null: there is none
  std::size_t run_end_ = 0;             // a size of the output
  std::uint64_t run_seq_ = 0;           // of its last message
  std::uint64_t run_step_ = 1;
  std::uint64_t written_ = 0;
  std::uint64_t written_of_buffer_ = 0;
  // The first items of these lists may be written already.
  std::vector<Delivery> deliveries_;
  std::vector<Run> runs_;
  std::size_t written_deliveries_ = 0;
  std::size_t written_runs_ = 0;
  std::string cut_run_;  // all bytes of the first run, if the output has lost some of them
};

}  // namespace leveret::server
