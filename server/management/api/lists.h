#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/pattern.h"
#include "server/management/api/call.h"

// Lists with RabbitMQ's `columns`, `sort`, `sort_reverse`, and for those with names `page`,
// `page_size`, `name` and `use_regex`.

namespace leveret::server {

// `page` and `page_size` of a request. Throws 400.
struct ListPaging {
  explicit ListPaging(const Call& call);
  std::size_t first() const { return (page - 1) * size; }

  std::size_t page;
  std::size_t size;
};

// How many rows a list has, and how many of them pass `name`.
struct ListSize {
  std::size_t total = 0;
  std::size_t filtered = 0;
};

// `name` and `use_regex` of a request. Throws 400, and what Call::check_time() throws.
class NameFilter {
 public:
  explicit NameFilter(const Call& call);
  bool takes(const std::string& name) const;

 private:
  const Call& call_;
  const std::string wanted_;
  std::optional<config::Pattern> pattern_;
};

// Whether the request is for a page of a list in its own order, or sorted by name.
bool asks_page_by_name(const Call& call);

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
  // For an endpoint that has cut the page itself, and has added its rows in order.
  HttpResponse answer_page(ListSize size) const { return page(size, 0); }

 private:
  struct Row {
    Call::Write write;
    std::string name;
  };

  void sort();
  // `first`: where the page begins in rows_.
  HttpResponse page(ListSize size, std::size_t first) const;
  void write_rows(JsonWriter& out, std::size_t first, std::size_t count) const;

  Call& call_;
  const Pages pages_;
  std::vector<Row> rows_;
};

}  // namespace leveret::server
