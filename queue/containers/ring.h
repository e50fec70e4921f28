#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/memory/memory_count.h"

namespace leveret::queue {

// A double-ended list in one block of memory that doubles when it is full, becomes smaller when
// little of it is in use, and is given back when the list is empty. An empty one takes no memory,
// which counts with 100,000 idle queues. What it takes counts as memory of messages.
template <typename T>
class Ring {
 public:
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  T& operator[](std::size_t i) { return items_[(begin_ + i) & (capacity() - 1)]; }
  const T& operator[](std::size_t i) const { return items_[(begin_ + i) & (capacity() - 1)]; }
  T& front() { return items_[begin_]; }

  void push_back(T item) {
    if (size_ == capacity()) resize(size_ == 0 ? kFirst : 2 * size_);
    items_[(begin_ + size_) & (capacity() - 1)] = std::move(item);
    ++size_;
  }

  T pop_front() {
    LEVERET_ASSERT(size_ > 0);
    T item = std::move(items_[begin_]);
    begin_ = (begin_ + 1) & (capacity() - 1);
    --size_;
    if (capacity() > kKeep && size_ * kUsedPart <= capacity()) [[unlikely]]
      shrink();
    return item;
  }

  void clear() {
    items_ = Items(nullptr, Release{0});
    begin_ = size_ = 0;
  }

 private:
  struct Release {
    std::size_t capacity = 0;  // a power of two, or 0
    void operator()(T* items) const {
      MemoryCount::add(-static_cast<std::int64_t>(capacity * sizeof(T)));
      delete[] items;
    }
  };
  using Items = std::unique_ptr<T[], Release>;

  static constexpr std::size_t kFirst = 8;
  // What a queue that is filled and drained all the time may keep.
  static constexpr std::size_t kKeep = 64;
  // Of more room than that so much must be in use.
  static constexpr std::size_t kUsedPart = 8;

  std::size_t capacity() const { return items_.get_deleter().capacity; }

  // REQUIRES: a power of two that is at least size().
  void resize(std::size_t capacity) {
    Items moved(new T[capacity], Release{capacity});
    MemoryCount::add(static_cast<std::int64_t>(capacity * sizeof(T)));
    for (std::size_t i = 0; i < size_; ++i) moved[i] = std::move((*this)[i]);
    items_ = std::move(moved);
    begin_ = 0;
  }
  void shrink() {
    if (size_ == 0) return clear();
    resize(std::max(kKeep, capacity() / 4));
  }

  Items items_;
  std::size_t begin_ = 0;
  std::size_t size_ = 0;
};

}  // namespace leveret::queue
