#pragma once

#include <cstddef>
#include <vector>

namespace leveret::config::rule {

// Memory for the results of LOWER and UPPER while a rule is evaluated. Buffers are reused, so
// ordinary texts need no allocation after the first messages. The class is not thread-safe.
class TextStack {
 public:
  // Releases the buffers that are pushed during its lifetime.
  class Scope {
   public:
    explicit Scope(TextStack& stack) : stack_(stack), size_(stack.size_) {}
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope() {
      while (stack_.size_ > size_) stack_.pop();
    }

   private:
    TextStack& stack_;
    const std::size_t size_;
  };

  // Returns a buffer that stays valid until the innermost Scope ends.
  char* push(std::size_t bytes) {
    if (size_ == buffers_.size()) buffers_.emplace_back();
    std::vector<char>& buffer = buffers_[size_++];
    if (buffer.size() < bytes) buffer.resize(bytes);
    return buffer.data();
  }

 private:
  void pop() {
    // A deep rule has many buffers, so they must not all keep the size of the largest body.
    constexpr std::size_t kKeptBytesMax = 64 << 10;
    std::vector<char>& buffer = buffers_[--size_];
    if (buffer.size() > kKeptBytesMax) buffer = std::vector<char>();
  }

  std::vector<std::vector<char>> buffers_;
  std::size_t size_ = 0;
};

}  // namespace leveret::config::rule
