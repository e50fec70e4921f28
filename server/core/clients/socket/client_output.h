#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "server/core/clients/socket/unsent_deliveries.h"
#include "server/core/counters/client_memory.h"
#include "server/runtime/loop/mail.h"
#include "server/runtime/net/output_queue.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

// The writing side of one connection, and its bounds. Beyond its limit consumers are paused, until
// half of it has left. Beyond four times the limit in replies the client's requests wait.
class ClientOutput {
 public:
  using Paused = std::vector<std::pair<QueueId, ConsumerId>>;

  // `limit`: in bytes.
  explicit ClientOutput(std::size_t limit) : usual_limit_(limit), limit_(limit) {}

  OutputQueue& queue() { return queue_; }
  Buffer& buffer() { return queue_.buffer(); }
  UnsentDeliveries& unsent() { return unsent_; }
  std::size_t size() const { return queue_.size(); }
  bool empty() const { return queue_.empty(); }
  // What was added since size() was `size_before` is no reply: deliveries and confirms. It is no
  // reason to hold requests, for a client may have to send all of a message before it reads.
  void note_unasked(std::size_t size_before) { unasked_ += size() - size_before; }
  // What was added since then is a direct reply or a returned message.
  void note_reply(std::size_t size_before) {
    reply_bytes_ += size() - size_before;
    replies_end_ = size();
  }
  bool has_reply_backlog() const { return reply_share_.bytes() > 0; }
  // After a write: updates this connection's part of the broker's unread output. While the total
  // exceeds `budget` bytes, the limit is small.
  void account(std::uint64_t budget);
  // Called at each tick of the connection, so that only recent writes make it count as busy.
  void tick() { recent_bytes_ /= 4; }

  // Writes what the transport takes. An idle connection gives its buffer back.
  Transport::Result write(Transport& transport);
  // Drops the output, and gives its memory back. REQUIRES: unsent() is empty.
  void release() {
    queue_.release();
    unsent_.release();
  }
  // The client can read nothing any more. From now on each write() fails, and consumers stay
  // paused.
  void lose();
  bool is_lost() const { return is_lost_; }
  bool waits_for_socket() const { return waits_for_socket_; }
  // The socket takes more. False: nothing has waited for that.
  bool note_writable() { return std::exchange(waits_for_socket_, false); }
  // Set: what was added last must not leave before the records of this turn are written.
  void rely_on_journal(bool relies) { relies_on_journal_ = relies; }
  bool relies_on_journal() const { return relies_on_journal_; }

  // The limit has just been passed: the owner tries to write, and then calls review_limit().
  bool passes_limit() const { return !is_full() && size() > limit_; }
  void review_limit();
  bool is_full() const { return level_ != Level::kRoomy; }
  bool replies_wait() const { return size() > kRepliesFactor * limit_ + unasked_; }
  // True: the next request has to wait until drained() says so.
  bool holds_request() {
    if (!is_full() || !replies_wait()) return false;
    level_ = Level::kHoldsRequest;
    return true;
  }
  // REQUIRES: is_full().
  void remember_paused(const QueueId& queue, ConsumerId consumer) {
    paused_.emplace_back(queue, consumer);
  }
  // What may go on after a write.
  struct Drained {
    bool requests = false;
    Paused consumers;
  };
  Drained drained();

  // A queue of another loop gets credit for what it has sent, once there is room here.
  void defer_credit(const CreditMail& credit);
  // Calls pay(const CreditMail&) for the deferred credit, unless this is full.
  template <typename Pay>
  void pay_credits(Pay pay) {
    if (is_full()) return;
    for (const CreditMail& credit : deferred_credit_) pay(credit);
    deferred_credit_.clear();
  }

 private:
  enum class Level : std::uint8_t { kRoomy, kFull, kHoldsRequest };
  static constexpr std::size_t kRepliesFactor = 4;

  OutputQueue queue_;
  UnsentDeliveries unsent_{queue_};
  const std::size_t usual_limit_;
  std::size_t limit_;
  std::size_t reply_bytes_ = 0;  // at most so many bytes of the queue are from note_reply()
  std::size_t replies_end_ = 0;  // the position in the queue behind the last of them
  OutputShare share_;
  OutputCopyShare copy_share_;
  ReplyShare reply_share_;
  std::size_t unasked_ = 0;       // since little waited last
  std::size_t recent_bytes_ = 0;  // written; see tick()
  Paused paused_;
  std::vector<CreditMail> deferred_credit_;
  Level level_ = Level::kRoomy;
  bool waits_for_socket_ = false;
  bool relies_on_journal_ = false;
  bool is_lost_ = false;
};

}  // namespace leveret::server
