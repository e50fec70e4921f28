#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

namespace leveret::server {

// What a loop has to say to the others, collected during its turn: one batch for each.
//
// Mail for one loop arrives in order, and what the control loop gets keeps its place among all
// other mail. It passes on to queues what clients ask of them, which must not come before what the
// client has published; and whoever another loop tells that something is over may ask it at once.
template <typename Mail>
class Outboxes {
 public:
  // Loops are numbered from 0; the control loop is the last.
  explicit Outboxes(std::uint16_t control) : control_(control), boxes_(std::size_t{control} + 1) {}

  void add(std::uint16_t to, Mail mail) {
    if ((to == control_) != for_control_) {
      seal();
      for_control_ = to == control_;
    }
    add_to_filled(to).push_back(std::move(mail));
  }

  bool empty() const { return filled_.empty() && sealed_.empty(); }
  // Whether there may be any for the control loop.
  bool has_for_control() const { return !sealed_.empty() || (for_control_ && !filled_.empty()); }

  // Calls deliver(loop, std::vector<Mail>&&) for each batch in order. Those for which it returns
  // false stay, except for what it took out of them. True if any was delivered.
  template <typename Deliver>
  bool deliver(Deliver&& deliver) {
    seal();
    bool any = false;
    for (Batch& batch : sealed_) {
      if (deliver(batch.to, std::move(batch.mails))) {
        any = true;
      } else if (!batch.mails.empty()) {
        for_control_ = batch.to == control_;
        std::vector<Mail>& box = add_to_filled(batch.to);
        box.insert(box.end(), std::make_move_iterator(batch.mails.begin()),
                   std::make_move_iterator(batch.mails.end()));
      }
    }
    sealed_.clear();
    return any;
  }

 private:
  struct Batch {
    std::uint16_t to;
    std::vector<Mail> mails;
  };

  std::vector<Mail>& add_to_filled(std::uint16_t to) {
    std::vector<Mail>& box = boxes_[to];
    if (box.empty()) filled_.push_back(to);
    return box;
  }

  void seal() {
    for (const std::uint16_t to : filled_) {
      sealed_.push_back({to, std::exchange(boxes_[to], {})});
    }
    filled_.clear();
  }

  const std::uint16_t control_;
  std::vector<std::vector<Mail>> boxes_;  // since seal(): for the control loop, or for the others
  std::vector<std::uint16_t> filled_;
  bool for_control_ = false;
  std::vector<Batch> sealed_;
};

}  // namespace leveret::server
