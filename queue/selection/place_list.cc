#include "queue/selection/place_list.h"

#include <utility>

namespace leveret::queue {

void PlaceList::push_back(MessagePlace place) {
  if (back_.count > 0 && (place.seq != back_.end() || place.level != back_.first.level))
    encode_back();
  if (back_.count++ == 0) back_.first = place;
  ++size_;
}

MessagePlace PlaceList::pop_front() {
  if (front_.count == 0) refill_front();
  const MessagePlace place = front_.first;
  ++front_.first.seq;
  --front_.count;
  --size_;
  return place;
}

void PlaceList::encode_back() {
  const Run run = std::exchange(back_, {});
  const bool has_details = run.count > 1 || run.first.level > 0;
  write_number(2 * (run.first.seq - end_before_back_) + (has_details ? 1 : 0));
  if (has_details) write_number(run.count << 8 | run.first.level);
  end_before_back_ = run.end();
}

void PlaceList::refill_front() {
  if (read_at_ == encoded_.size()) {
    front_ = std::exchange(back_, {});
    end_before_back_ = front_.end();
    return;
  }
  const std::uint64_t distance = read_number();
  const std::uint64_t details = distance % 2 != 0 ? read_number() : 1U << 8;
  front_ = {MessagePlace::of(front_.end() + distance / 2, details & 0xff), details >> 8};
  constexpr std::size_t kSlackBytes = 64;
  if (read_at_ < kSlackBytes || read_at_ < encoded_.size() / 2) return;
  encoded_.erase(0, std::exchange(read_at_, 0));
  encoded_.shrink_to_fit();
}

// Each byte has seven bits of the number, lowest first. Its top bit says that another follows.
void PlaceList::write_number(std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) encoded_.push_back(static_cast<char>(number | 0x80));
  encoded_.push_back(static_cast<char>(number));
}

std::uint64_t PlaceList::read_number() {
  std::uint64_t number = 0;
  for (unsigned shift = 0;; shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(encoded_[read_at_++]);
    number |= (byte & 0x7f) << shift;
    if (byte < 0x80) return number;
  }
}

}  // namespace leveret::queue
