#include "server/runtime/websocket/message_writer.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "protocol/base/words.h"
#include "server/runtime/websocket/frames.h"

namespace leveret::server::websocket {
namespace {

// The part of an OutputQueue that one gather() shows, without the bytes that were moved on.
class VisibleOutput {
 public:
  explicit VisibleOutput(OutputQueue& output) {
    std::array<iovec, OutputQueue::kGatherMax> vectors;
    const std::size_t count = output.gather(&vectors);
    for (std::size_t i = 0; i < count; ++i) {
      pieces_[i] = {static_cast<const char*>(vectors[i].iov_base), vectors[i].iov_len};
      size_ += vectors[i].iov_len;
    }
  }

  std::size_t size() const { return size_; }
  // The first contiguous bytes. REQUIRES: size() > 0.
  std::string_view front() const { return pieces_[first_]; }

  // REQUIRES: offset < size().
  char at(std::size_t offset) const {
    std::size_t i = first_;
    for (; offset >= pieces_[i].size(); ++i) offset -= pieces_[i].size();
    return pieces_[i][offset];
  }

  // Whether the first `bytes` are UTF-8. REQUIRES: 0 < bytes <= size().
  bool begins_with_text(std::size_t bytes) {
    std::size_t last = first_;
    for (; bytes > pieces_[last].size(); ++last) bytes -= pieces_[last].size();
    const std::string_view whole = pieces_[last];
    pieces_[last] = whole.substr(0, bytes);
    const bool result = is_text(std::span(pieces_).subspan(first_, last - first_ + 1));
    pieces_[last] = whole;
    return result;
  }

  // REQUIRES: bytes <= size().
  void move_to(Buffer& to, std::size_t bytes) {
    size_ -= bytes;
    while (bytes > 0) {
      const std::string_view part = pieces_[first_].substr(0, bytes);
      to.append(part);
      bytes -= part.size();
      pieces_[first_].remove_prefix(part.size());
      if (pieces_[first_].empty()) ++first_;
    }
  }

 private:
  std::array<std::string_view, OutputQueue::kGatherMax> pieces_;
  std::size_t first_ = 0;
  std::size_t size_ = 0;
};

// The size of the STOMP frame or heart-beat at the front, up to and including a frame's NUL. The
// broker writes a frame's head in one piece, and gives every body a content-length.
std::size_t stomp_frame_size(std::string_view front) {
  if (front.starts_with('\n')) return 1;
  const std::size_t head_end = front.find("\n\n");
  if (head_end == front.npos) return front.size();
  constexpr std::string_view kLength = "\ncontent-length:";
  const std::string_view head = front.substr(0, head_end);
  std::size_t body = 0;
  if (const std::size_t at = head.find(kLength); at != head.npos) {
    const std::string_view digits = split_at(head.substr(at + kLength.size()), '\n').first;
    body = whole_number<std::uint32_t>(digits).value_or(0);
  }
  return head_end + 2 + body + 1;
}

}  // namespace

std::size_t MessageWriter::write_batch(OutputQueue& output, Buffer& frames, EncodedBatch* batch) {
  VisibleOutput visible(output);
  const std::size_t limit = std::min(visible.size(), kBatchBytes);
  std::size_t taken = 0;
  while (taken < limit) {
    if (message_left_ == 0) {
      std::size_t size = limit - taken;
      bool as_text = false;
      if (mode_ != Mode::kStream) {
        size = std::min(stomp_frame_size(visible.front()), output.size() - taken);
        // The next batch sees more of this frame, because it begins with it.
        if (size >= visible.size() && taken > 0 && taken + visible.size() < output.size()) break;
        // The newline behind a frame stays with it.
        if (size > 1 && size < visible.size() && visible.at(size) == '\n') ++size;
        // A frame in more pieces than are visible cannot be checked, so it is sent as binary.
        as_text = mode_ == Mode::kStomp && size <= visible.size() && visible.begins_with_text(size);
      }
      frames.append(frame_header(as_text ? Opcode::kText : Opcode::kBinary, size));
      message_left_ = size;
    }
    const std::size_t bytes = std::min(message_left_, limit - taken);
    visible.move_to(frames, bytes);
    message_left_ -= bytes;
    taken += bytes;
    if (message_left_ == 0 && batch != nullptr) batch->add_unit(frames.size(), taken);
  }
  return taken;
}

}  // namespace leveret::server::websocket
