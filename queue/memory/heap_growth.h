#pragma once

#include <cstddef>

namespace leveret::queue {

// Makes the heap of a thread grow in steps of many pages while messages pile up. malloc of glibc
// asks the system for one page after another on every thread but the first, and the first use of
// each page is a fault: together they cost more than the rest of taking in a message.
class HeapGrowth {
 public:
  // To be told before malloc is asked for memory of a message.
  static void expect(std::size_t bytes);
};

}  // namespace leveret::queue
