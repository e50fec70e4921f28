#include "server/runtime/json/parser.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <stdexcept>
#include <utility>
#include <vector>

#include <boost/json/basic_parser_impl.hpp>

#include "protocol/limits.h"

namespace leveret::server {
namespace {

// Takes the events of Boost's parser, and appends each to the table. A value is its type octet and
// its payload. The size in front of a string, an array or an object is filled in at its end.
class JsonTableWriter {
 public:
  using Error = boost::system::error_code;
  using Text = boost::json::string_view;

  static constexpr std::size_t max_object_size = SIZE_MAX;
  static constexpr std::size_t max_array_size = SIZE_MAX;
  static constexpr std::size_t max_key_size = SIZE_MAX;
  static constexpr std::size_t max_string_size = SIZE_MAX;

  explicit JsonTableWriter(std::size_t text_bytes)
      : cost_max_(std::min<std::size_t>(2 * text_bytes + kAllowance, INT32_MAX)) {
    // Reserve the maximum for a large text, so that the table is not copied while it grows. Unused
    // pages take no memory.
    table_.reserve(text_bytes > kAllowance / 4 ? cost_max_ : text_bytes);
  }
  std::string take() { return std::move(table_); }

  static bool on_document_begin(Error&) { return true; }
  static bool on_document_end(Error&) { return true; }
  static bool on_comment_part(Text, Error&) { return true; }
  static bool on_comment(Text, Error&) { return true; }
  static bool on_number_part(Text, Error&) { return true; }

  bool on_object_begin(Error&) {
    // The outermost object is the table itself, which has neither type nor size.
    if (std::exchange(begun_, true)) open('F');
    ++objects_;
    return true;
  }
  bool on_object_end(std::size_t entries, Error&) {
    drop_repeated_keys(entries);
    if (!open_.empty()) close();
    return true;
  }
  bool on_array_begin(Error&) {
    open('A');
    return true;
  }
  bool on_array_end(std::size_t, Error&) {
    close();
    return true;
  }

  // `total` counts the earlier parts, too.
  bool on_key_part(Text part, std::size_t total, Error&) {
    if (total > protocol::kShortStringMax)
      throw std::invalid_argument("a key should be at most 255 bytes long");
    if (!std::exchange(in_text_, true)) {
      keys_.push_back(static_cast<std::uint32_t>(table_.size()));
      append({"\0", 1});
    }
    append({part.data(), part.size()});
    return true;
  }
  bool on_key(Text part, std::size_t total, Error& error) {
    on_key_part(part, total, error);
    table_[keys_.back()] = static_cast<char>(total);
    in_text_ = false;
    return true;
  }
  bool on_string_part(Text part, std::size_t, Error&) {
    if (!std::exchange(in_text_, true)) open('S');
    append({part.data(), part.size()});
    return true;
  }
  bool on_string(Text part, std::size_t total, Error& error) {
    on_string_part(part, total, error);
    close();
    in_text_ = false;
    return true;
  }

  bool on_int64(std::int64_t number, Text, Error&) {
    return scalar('l', static_cast<std::uint64_t>(number), 8);
  }
  bool on_uint64(std::uint64_t number, Text text, Error& error) {
    return on_double(static_cast<double>(number), text, error);
  }
  bool on_double(double number, Text, Error&) {
    return scalar('d', std::bit_cast<std::uint64_t>(number), 8);
  }
  bool on_bool(bool truth, Error&) { return scalar('t', truth ? 1 : 0, 1); }
  bool on_null(Error&) { return scalar('V', 0, 0); }

 private:
  static constexpr std::size_t kAllowance = std::size_t{1} << 20;
  // JsonFields::objects() makes a string for each object, so an empty object takes memory too.
  static constexpr std::size_t kObjectCost = 32;

  void append(std::string_view bytes) {
    if (!begun_) throw std::invalid_argument("not_json");
    if (table_.size() + bytes.size() + objects_ * kObjectCost > cost_max_) {
      throw std::invalid_argument(
          "the JSON has too many small values and would take too much memory; send it in parts");
    }
    table_.append(bytes);
  }

  void store(std::size_t at, std::uint64_t number, std::size_t bytes) {
    for (; bytes > 0; number >>= 8) table_[at + --bytes] = static_cast<char>(number & 0xFF);
  }

  bool scalar(char type, std::uint64_t number, std::size_t bytes) {
    const char value[9] = {type};
    append({value, 1 + bytes});
    store(table_.size() - bytes, number, bytes);
    return true;
  }

  void open(char type) {
    scalar(type, 0, 4);
    open_.push_back(table_.size());
  }

  void close() {
    store(open_.back() - 4, table_.size() - open_.back(), 4);
    open_.pop_back();
  }

  std::string_view key_at(std::uint32_t at) const {
    return {table_.data() + at + 1, static_cast<unsigned char>(table_[at])};
  }

  // Keeps only the last entry for each key of the object that ends here. The last `entries` items
  // of keys_ are the offsets of that object's entries.
  void drop_repeated_keys(std::size_t entries) {
    const auto first = keys_.end() - static_cast<std::ptrdiff_t>(entries);
    std::sort(first, keys_.end(), [this](std::uint32_t a, std::uint32_t b) {
      return std::pair(key_at(a), a) < std::pair(key_at(b), b);
    });
    std::vector<std::uint32_t> dropped;
    for (auto at = first; at != keys_.end() && at + 1 != keys_.end(); ++at) {
      if (key_at(at[0]) == key_at(at[1])) dropped.push_back(*at);
    }
    if (!dropped.empty()) {
      std::sort(first, keys_.end());
      std::sort(dropped.begin(), dropped.end());
      std::size_t end = *first;
      for (auto at = first; at != keys_.end(); ++at) {
        if (std::binary_search(dropped.begin(), dropped.end(), *at)) continue;
        const std::size_t bytes = (at + 1 == keys_.end() ? table_.size() : at[1]) - *at;
        std::memmove(table_.data() + end, table_.data() + *at, bytes);
        end += bytes;
      }
      table_.resize(end);
    }
    keys_.erase(first, keys_.end());
  }

  const std::size_t cost_max_;
  std::string table_;
  std::size_t objects_ = 0;
  bool begun_ = false;
  bool in_text_ = false;             // a key or a string has begun
  std::vector<std::size_t> open_;    // offsets of the payloads that have not ended
  std::vector<std::uint32_t> keys_;  // offsets of the entries of the open objects
};

}  // namespace

std::string table_of_json(std::string_view text) {
  boost::json::basic_parser<JsonTableWriter> parser(boost::json::parse_options(), text.size());
  boost::system::error_code error;
  const std::size_t used = parser.write_some(false, text.data(), text.size(), error);
  if (error || used < text.size()) throw JsonSyntaxError(used);
  return parser.handler().take();
}

}  // namespace leveret::server
