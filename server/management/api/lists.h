#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/pattern.h"
#include "server/management/api/call.h"

// Lists support RabbitMQ's query parameters `columns`, `sort` and `sort_reverse`. Lists of named
// objects also support `page`, `page_size`, `name` and `use_regex`.

namespace leveret::server {

// The parameters `page` and `page_size` of a request. The constructor throws 400 for bad values.
struct ListPaging {
  explicit ListPaging(const Call& call);
  std::size_t first() const { return (page - 1) * size; }

  std::size_t page;
  std::size_t size;
};

// The number of rows in a list, before and after the filter `name`.
struct ListSize {
  std::size_t total = 0;
  std::size_t filtered = 0;
};

// The parameters `name` and `use_regex` of a request. The constructor throws 400 for bad values,
// and matches() throws what Call::check_time() throws.
class NameFilter {
 public:
  explicit NameFilter(const Call& call);
  bool matches(const std::string& name) const;

 private:
  const Call& call_;
  const std::string wanted_;
  std::optional<config::Pattern> pattern_;
};

// Whether the request is for a page of a list in its own order, or sorted by name.
bool asks_page_by_name(const Call& call);

// The value by which a row is sorted. Rows compare by the number first, and then by the text.
struct SortKey {
  double number = 0;
  std::string text;

  auto operator<=>(const SortKey&) const = default;
};

// `json` is a row that was written with the sort column alone, such as {"a":{"b":1}} for sort=a.b.
// A missing column sorts like the number 0, and an array sorts by its JSON text.
SortKey read_sort_key(const std::string& json);

// Collects the rows of a list, and then filters, sorts and pages them as the request asks.
class Listing {
 public:
  enum class Pages : std::uint8_t { kNever, kOnRequest };

  explicit Listing(Call& call, Pages pages = Pages::kNever) : call_(call), pages_(pages) {}

  // Adds a row. write() is called later, and only if the row is sorted or returned. The filter
  // `name` is applied to `name`.
  void add(Call::Write write, std::string name = "") {
    rows_.push_back({std::move(write), std::move(name)});
  }
  bool empty() const { return rows_.empty(); }
  HttpResponse answer();
  // If `one` is true, the path names a single object: returns the first row, or throws 404.
  HttpResponse answer(bool one) {
    if (!one) return answer();
    require_found(!empty());
    return call_.object(rows_.front().write);
  }
  // Use this if the endpoint has added only the rows of the requested page, in their final order.
  HttpResponse answer_page(ListSize size) const { return page(size, 0); }

 private:
  struct Row {
    Call::Write write;
    std::string name;
  };

  void sort();
  // `first` is the index in rows_ at which the page begins.
  HttpResponse page(ListSize size, std::size_t first) const;
  void write_rows(JsonWriter& out, std::size_t first, std::size_t count) const;

  Call& call_;
  const Pages pages_;
  std::vector<Row> rows_;
};

}  // namespace leveret::server
