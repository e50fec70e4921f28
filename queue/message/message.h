#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <boost/smart_ptr/intrusive_ptr.hpp>

#include "protocol/limits.h"
#include "queue/memory/memory_claim.h"

// A message in memory is one block that holds the frames of its delivery as they go on the wire:
//
//   exchange (short string)  routing key (short string)  0xCE      end of the deliver method frame
//   0x02 channel size  class weight body-size properties  0xCE     header frame
//   0x03 channel size  body  0xCE                                  body frame; none if the body is
//                                                                  empty
//   trailer                                                        only for AMQP 1.0
//
// A delivery writes the beginning of its method frame, then these frames, and patches the channel
// into both frames. Only a body that is larger than the receiver's frame_max is cut into frames
// anew.
//
// In the image the channel of the header frame holds flags: 1 for has_verified_sender(), and 2 for
// a trailer. No client can set them, and they are stored wherever the image is: in the journal, in
// pages and in streams. The channel's high byte is own_deaths().
//
// A message with a large body may borrow that body from another message. Its block then lacks the
// bytes of the body.
namespace leveret::queue {

class Message;
using MessageRef = boost::intrusive_ptr<Message>;

// Where a page file has a record with the image of a message.
struct ImagePlace {
  std::uint32_t segment = 0;  // 0: nowhere
  std::uint32_t offset = 0;   // in bytes
};

// A record in a page file that has the body of a message.
struct BodyRecord {
  ImagePlace place;
  std::uint32_t bytes : 31 = 0;     // with its header and padding
  bool has_same_image : 1 = false;  // Otherwise only the body is the same.
};

// Copying a smaller body costs less than sharing it.
inline constexpr std::uint64_t kSharedBodyBytes = 4096;

// Immutable once complete, apart from paged_at(); shared by all queues that hold it, on any loop.
class Message {
 public:
  struct Parts {
    std::string_view exchange;     // at most 255 bytes
    std::string_view routing_key;  // at most 255 bytes
    std::string_view properties;   // property-flags and property-list, encoded
    std::uint64_t body_size = 0;   // bytes that append_body() will bring
    bool persistent = false;       // delivery_mode 2
    std::uint8_t priority = 0;
    std::int64_t expiration_ms = -1;  // the expiration property; -1: none
    bool verified_sender = false;     // see has_verified_sender(); from_frames() ignores it
    std::uint8_t own_deaths = 0;      // see own_deaths(); from_frames() ignores it
  };

  // Room for a large body grows as its bytes arrive: what a peer merely announces costs nothing.
  static MessageRef create(const Parts& parts);
  // REQUIRES: `message` has no other reference, and the body's announced size is not exceeded.
  // May move the message.
  static void append_body(MessageRef& message, std::string_view bytes);
  // A complete message.
  static MessageRef create(const Parts& parts, std::string_view body);
  // REQUIRES: the trailer is empty, or Store::allow_trailers() has succeeded.
  static MessageRef create(const Parts& parts, std::string_view body, std::string_view trailer);
  // One that came in these frames, on any channel, as `parts` says of it, body_size included.
  struct Frames {
    std::string_view names;       // exchange and routing key, short strings
    std::string_view content;     // header frame, and body frame if there is a body
    std::size_t header_size = 0;  // of the header frame
  };
  static MessageRef from_frames(const Frames& frames, const Parts& parts);
  // The same body under other exchange, key, properties or trailer. A large body is borrowed.
  static MessageRef copy_with(const Message& from, const Parts& parts, std::string_view trailer);
  static MessageRef copy_with(const Message& from, const Parts& parts) {
    return copy_with(from, parts, from.trailer());
  }
  // A message from its image(), as a disk kept it. Null if the bytes are no image.
  // `source`: a hash of where the image is stored, or 0. The messages that one thread restores from
  // the same source share a large body.
  static MessageRef restore(std::string_view image, bool persistent, std::uint8_t priority,
                            std::int64_t expiration_ms, std::uint64_t source = 0);
  // The same from before_body() and after_body(), joined, and a message that has the body.
  static MessageRef restore_around(const Message& lender, std::string_view rest, bool persistent,
                                   std::uint8_t priority, std::int64_t expiration_ms);

  Message(const Message&) = delete;
  Message& operator=(const Message&) = delete;

  std::string_view exchange() const;
  std::string_view routing_key() const;
  std::string_view properties() const;
  std::string_view body() const;
  std::uint64_t body_size() const { return body_size_; }
  bool persistent() const { return persistent_; }
  std::uint8_t priority() const { return priority_; }
  std::int64_t expiration_ms() const { return expiration_ms_; }
  // The broker vouches for the user_id property: it names one of the broker's own users, and a
  // connection of that user published this message to the route that it is on.
  bool has_verified_sender() const;
  // How many of the newest x-death entries stand for deaths since a client last published the
  // message. UINT8_MAX: all of them.
  std::uint8_t own_deaths() const;

  // Exchange, key and frame end, header frame, body frame, trailer: see above. This is a copy.
  std::string image() const;
  std::size_t image_size() const { return image_size_; }
  // The image is these two with body() between them. The three are adjacent unless borrows_body().
  std::string_view before_body() const {
    return {bytes(), body_at_ + (body_size_ == 0 ? 0 : protocol::kFrameHeaderBytes)};
  }
  std::string_view after_body() const { return image_from(before_body().size() + body_size_); }
  bool borrows_body() const { return borrows_body_; }
  // The message whose block has the body. It may be this one.
  Message& body_owner() { return borrows_body_ ? **lender() : *this; }
  // Where in image() the frames begin. body_frame_at() equals trailer_at() for an empty body.
  std::uint32_t header_frame_at() const { return header_at_; }
  std::uint32_t body_frame_at() const { return body_at_; }
  // Where the frames end. REQUIRES, also for the next two: the message is complete.
  std::size_t trailer_at() const {
    return body_at_ + (body_size_ == 0 ? 0 : body_size_ + protocol::kFrameOverhead);
  }
  // See protocol/amqp10/stored_form.h.
  std::string_view trailer() const { return image_from(trailer_at()); }
  // What counts for rate limits and for free disk space.
  std::uint64_t charged_bytes() const { return body_size_ + trailer().size(); }
  // The memory that it keeps alive, for accounting. That includes a borrowed body.
  std::size_t footprint() const { return capacity_ + borrowed_bytes(); }
  // Counts a message that this thread has just restored against a pool, for as long as it lives.
  void charge_to(MemoryPool reserve);

  // Where the message was last written to a page, so that other queues can refer to that copy. The
  // file may be gone by now. Only the thread that writes pages may use these two functions.
  BodyRecord paged_at() const { return paged_at_; }
  void set_paged_at(BodyRecord record) { paged_at_ = record; }

  // Bytes of all messages alive in this process, on all threads.
  static std::int64_t bytes_alive();

  friend void intrusive_ptr_add_ref(Message* m) noexcept {
    m->references_.fetch_add(1, std::memory_order_relaxed);
  }
  friend void intrusive_ptr_release(Message* m) noexcept {
    if (m->references_.fetch_sub(1, std::memory_order_acq_rel) == 1) destroy(m);
  }

 private:
  // A std::shared_ptr, so that restore() can remember a body without keeping it alive.
  using Lender = std::shared_ptr<const MessageRef>;

  Message() = default;
  static Message* allocate(std::size_t capacity);
  // With what it is told of its properties, exchange and key.
  static Message* allocate(std::size_t capacity, const Parts& parts);
  // Writes all that precedes the bytes of the body. `room`: for the body and the trailer.
  static MessageRef begin(const Parts& parts, std::size_t room);
  struct Layout;
  // Copies the two pieces. With an `owner`, they leave out the body.
  static MessageRef assemble(const Layout& layout, const Parts& parts, std::string_view first,
                             std::string_view second, Lender owner);
  static void destroy(Message* message) noexcept;
  // Of the lender and the reserve.
  [[gnu::noinline]] void let_go() noexcept;
  void put_trailer(char* at, std::string_view trailer);
  // REQUIRES: the block ends with kLenderRoom unused bytes.
  void borrow_from(Lender owner);
  Lender lend() const;
  Lender& lender() const;
  std::size_t borrowed_bytes() const { return borrows_body_ ? body_size_ : 0; }
  // REQUIRES: `offset` lies after the body.
  std::string_view image_from(std::size_t offset) const {
    return {bytes() + (offset - borrowed_bytes()), image_size_ - offset};
  }
  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }

  std::atomic<std::uint32_t> references_{0};
  bool persistent_ = false;
  std::uint8_t priority_ = 0;
  std::uint8_t exchange_size_ = 0;
  std::uint8_t key_size_ = 0;
  std::uint16_t header_at_ = 0;
  bool borrows_body_ = false;
  MemoryPool pool_ = MemoryPool::kBudget;
  std::uint32_t body_at_ = 0;
  std::uint32_t body_size_ = 0;
  std::uint32_t image_size_ = 0;
  std::uint32_t capacity_ = 0;  // bytes allocated, this object included
  BodyRecord paged_at_;
  std::int64_t expiration_ms_ = -1;
};

}  // namespace leveret::queue
