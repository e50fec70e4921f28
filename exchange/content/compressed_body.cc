#include "exchange/content/compressed_body.h"

#include <algorithm>
#include <cstddef>
#include <new>
#include <vector>
#include <zlib.h>

#include "protocol/base/large_scratch.h"

namespace leveret::exchange {

class CompressedBody::Inflater {
 public:
  Inflater() {
    if (inflateInit(&stream_) != Z_OK) throw std::bad_alloc();
  }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;
  ~Inflater() { inflateEnd(&stream_); }

  Result run(std::string_view data, std::uint64_t bytes_max, config::rule::WorkBudget& budget) {
    size_ = 0;
    const bool is_zip = skip_zip_header(&data);
    inflateReset2(&stream_, is_zip ? -MAX_WBITS : window_bits_for(data));
    while (true) {
      // One byte beyond the limit shows that the body is too large.
      const std::size_t room = std::min<std::uint64_t>(kStepBytes - 1, bytes_max - size_) + 1;
      if (buffer_.size() < size_ + room) buffer_.resize(size_ + room);
      const std::size_t offered = std::min(data.size(), kStepBytes);
      stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(data.data()));
      stream_.avail_in = static_cast<uInt>(offered);
      stream_.next_out = reinterpret_cast<Bytef*>(buffer_.data() + size_);
      stream_.avail_out = static_cast<uInt>(room);
      // Z_BLOCK returns after each block. A tiny block can take long, so each one is charged.
      const int status = inflate(&stream_, Z_BLOCK);
      const std::size_t consumed = offered - stream_.avail_in;
      const std::size_t produced = room - stream_.avail_out;
      data.remove_prefix(consumed);
      size_ += produced;
      LargeScratch::note(size_);
      if (!budget.spend(kStepWork + consumed * kInputByteWork + produced)) return Result::kInvalid;
      if (size_ > bytes_max) return Result::kTooLarge;
      if (status == Z_STREAM_END) {
        if (data.empty() || is_zip) return Result::kComplete;
        // A gzip file may consist of several members.
        if (!data.starts_with(kGzipMagic)) return Result::kInvalid;
        inflateReset2(&stream_, window_bits_for(data));
      } else if (status != Z_OK && !(status == Z_BUF_ERROR && is_between_blocks())) {
        return Result::kInvalid;
      }
    }
  }

  std::string_view text() const { return {buffer_.data(), size_}; }
  // The buffer has room for one step beyond the text.
  bool is_large() const { return buffer_.size() > LargeScratch::kKeptBytes + kStepBytes; }

 private:
  static constexpr std::size_t kStepBytes = 64 << 10;
  // Units of a WorkBudget. A byte of output costs one unit.
  static constexpr std::uint64_t kStepWork = 2000;
  static constexpr std::uint64_t kInputByteWork = 4;
  static constexpr std::string_view kGzipMagic = "\x1F\x8B";

  // Spring's ZipPostProcessor sends an archive with one deflated entry.
  static bool skip_zip_header(std::string_view* data) {
    constexpr std::size_t kFixedBytes = 30;
    const auto number_at = [data](std::size_t i) {
      return std::size_t{static_cast<unsigned char>((*data)[i + 1])} << 8 |
             static_cast<unsigned char>((*data)[i]);
    };
    if (data->size() < kFixedBytes || !data->starts_with("PK\3\4") || number_at(8) != Z_DEFLATED)
      return false;
    // The entry's name and its extra fields follow.
    data->remove_prefix(std::min(data->size(), kFixedBytes + number_at(26) + number_at(28)));
    return true;
  }

  // zlib selects the format by an offset or the sign of the window size.
  static int window_bits_for(std::string_view data) {
    if (data.starts_with(kGzipMagic)) return MAX_WBITS + 16;
    const auto byte_at = [data](std::size_t i) { return static_cast<unsigned char>(data[i]); };
    const bool has_zlib_header = data.size() >= 2 && (byte_at(0) & 0x8F) == Z_DEFLATED &&
                                 (byte_at(0) * 256 + byte_at(1)) % 31 == 0;
    return has_zlib_header ? MAX_WBITS : -MAX_WBITS;
  }

  // zlib reports Z_BUF_ERROR for a call that neither reads nor writes a byte. That is no error if
  // the call has finished a block from bits that it had read before.
  bool is_between_blocks() const { return (stream_.data_type & 128) != 0; }

  z_stream stream_{};
  std::vector<char> buffer_;
  std::size_t size_ = 0;
};

CompressedBody::CompressedBody() = default;
CompressedBody::~CompressedBody() = default;

CompressedBody::Result CompressedBody::decompress(std::string_view data, std::uint64_t bytes_max,
                                                  config::rule::WorkBudget& budget) {
  if (!inflater_) inflater_ = std::make_unique<Inflater>();
  return inflater_->run(data, bytes_max, budget);
}

void CompressedBody::shrink() {
  if (inflater_ && inflater_->is_large()) inflater_.reset();
}

std::string_view CompressedBody::text() const {
  return inflater_->text();
}

}  // namespace leveret::exchange
