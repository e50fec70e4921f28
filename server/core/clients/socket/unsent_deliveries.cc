#include "server/core/clients/socket/unsent_deliveries.h"

#include <span>

#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

// Empties the items from *first on that end within `written`. They leave the list in large steps.
template <typename Item>
void forget_written(std::uint64_t written, std::vector<Item>* items, std::size_t* first) {
  if (!items->empty() && items->back().end <= written) *first = items->size();
  for (; *first < items->size() && (*items)[*first].end <= written; ++*first) (*items)[*first] = {};
  if (2 * *first < items->size()) return;
  items->erase(items->begin(), items->begin() + static_cast<std::ptrdiff_t>(*first));
  *first = 0;
}

}  // namespace

[[gnu::noinline]] void UnsentDeliveries::begin_run(std::size_t size_before, const QueueId& queue,
                                                   MessageSeq seq, const Loop& loop) {
  if (size_before == run_end_ && &queue == run_queue_ && run_seq_ == runs_.back().first_seq.value) {
    run_step_ = runs_.back().step = seq.value - run_seq_;
    return;
  }
  end_run();
  run_step_ = 1;
  const std::size_t in_buffer = output_.buffer().size() - (output_.size() - size_before);
  runs_.push_back(
      {written_ + size_before, 0, written_of_buffer_ + in_buffer, queue, seq, loop.now()});
  run_queue_ = &queue;
}

void UnsentDeliveries::end_run() {
  if (std::exchange(run_queue_, nullptr) != nullptr) runs_.back().end = written_ + run_end_;
}

void UnsentDeliveries::note_written(std::size_t bytes, std::string_view buffer_before) {
  const std::uint64_t before = std::exchange(written_, written_ + bytes);
  const std::uint64_t buffer_start = written_of_buffer_;
  written_of_buffer_ += buffer_before.size() - output_.buffer().size();
  if (!deliveries_.empty()) forget_written(written_, &deliveries_, &written_deliveries_);
  if (runs_.empty()) return;
  forget_written(written_, &runs_, &written_runs_);
  if (runs_.empty() || runs_[written_runs_].begin >= written_) {
    std::string().swap(cut_run_);
  } else if (const Run& run = runs_[written_runs_]; run.begin >= before) {
    // A buffer keeps the bytes that it has given away until something is added to it.
    cut_run_ = buffer_before.substr(run.begin_in_buffer - buffer_start, run.end - run.begin);
  }
}

std::size_t UnsentDeliveries::memory() const {
  // Each message with a small body is there a second time.
  const std::size_t messages =
      deliveries_.empty() ? 0
                          : output_.buffer().size() +
                                (deliveries_.size() - written_deliveries_) * sizeof(queue::Message);
  return messages + deliveries_.capacity() * sizeof(Delivery) + runs_.capacity() * sizeof(Run) +
         cut_run_.size();
}

void UnsentDeliveries::release() {
  std::vector<Delivery>().swap(deliveries_);
  std::vector<Run>().swap(runs_);
}

UnsentDeliveries::Unsent UnsentDeliveries::take(std::size_t sent_bytes,
                                                const ReadRelayed& read_relayed) {
  end_run();
  const std::uint64_t sent = written_ + sent_bytes;
  Unsent unsent;
  for (Delivery& delivery : deliveries_) {
    if (delivery.end <= sent) continue;
    if (delivery.what.entry.message) {
      unsent.deliveries.push_back(std::move(delivery.what));
    } else {
      ++unsent.replies;
    }
  }
  for (const Run& run : std::span(runs_).subspan(written_runs_)) {
    std::string_view bytes = cut_run_;
    if (run.begin >= written_) {
      bytes = output_.buffer().view().substr(run.begin_in_buffer - written_of_buffer_,
                                             run.end - run.begin);
    }
    for (std::uint64_t seq = run.first_seq.value; !bytes.empty(); seq += run.step) {
      queue::Entry entry{MessageSeq(seq), read_relayed(&bytes), run.published_at};
      if (run.end - bytes.size() > sent) unsent.deliveries.push_back({run.queue, std::move(entry)});
    }
  }
  release();
  std::string().swap(cut_run_);
  written_deliveries_ = written_runs_ = 0;
  return unsent;
}

}  // namespace leveret::server
