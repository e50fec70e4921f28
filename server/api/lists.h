#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/api/call.h"

// Lists with RabbitMQ's `columns`, `sort`, `sort_reverse`, and for those with names `page`,
// `page_size`, `name` and `use_regex`.

namespace leveret::server {

class Listing {
 public:
  enum class Pages : std::uint8_t { kNever, kOnRequest };

  explicit Listing(Call& call, Pages pages = Pages::kNever) : call_(call), pages_(pages) {}

  // write() writes the row's fields, if and when they are needed.
  void add(Call::Write write, std::string name = "") {
    rows_.push_back({std::move(write), std::move(name)});
  }
  bool empty() const { return rows_.empty(); }
  HttpResponse answer();
  // For an endpoint whose path may name one: that one alone, or 404.
  HttpResponse answer(bool one) {
    return one ? call_.object(found(empty() ? nullptr : rows_.data()).write) : answer();
  }

 private:
  struct Row {
    Call::Write write;
    std::string name;
  };

  void filter();
  void sort();
  std::string items(std::size_t first, std::size_t count) const;

  Call& call_;
  const Pages pages_;
  std::vector<Row> rows_;
};

}  // namespace leveret::server
