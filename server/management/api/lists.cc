#include "server/management/api/lists.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

#include <boost/algorithm/string/predicate.hpp>

namespace leveret::server {
namespace {

[[noreturn]] void refuse_paging() {
  throw std::invalid_argument("Pagination parameters are invalid");
}

std::size_t paging_number(const std::string& text, std::int64_t most) {
  const auto number = whole_number<std::int64_t>(text);
  if (!number) refuse_paging();
  if (*number < 1 || *number > most)
    throw ApiError(400, "invalid_pagination_parameters",
                   "page counts from 1, and page_size is from 1 to 500");
  return static_cast<std::size_t>(*number);
}

}  // namespace

SortKey read_sort_key(const std::string& json) {
  // A bracket behind the start of a string value is part of that string.
  const std::size_t bracket = json.find('[');
  const bool is_array = bracket != json.npos && bracket < json.find(":\"");
  if (is_array) return {0, json};

  const JsonFields fields = JsonFields::parse(json);
  protocol::FieldValue value{'F', fields.all().bytes()};
  // Each level of a nested column is an object with one entry.
  while (value.table() && !value.payload.empty()) value = value.table()->begin()->value;
  if (const auto number = value.number()) return {*number, ""};
  return {0, std::string(value.payload)};
}

ListPaging::ListPaging(const Call& call)
    : page(paging_number(call.query("page"), INT32_MAX)),
      size(paging_number(value_or(call.request.query, "page_size", "100"), 500)) {}

NameFilter::NameFilter(const Call& call) : call_(call), wanted_(call.query("name")) {
  constexpr std::size_t kFilterMax = 4096;
  if (wanted_.size() > kFilterMax)
    throw std::invalid_argument("the parameter name is longer than 4096 bytes");
  if (wanted_.empty() || !call.asks("use_regex")) return;
  std::string error;
  pattern_ = config::Pattern::compile("(?i)" + wanted_, &error);
  if (!error.empty()) refuse_paging();
}

bool NameFilter::matches(const std::string& name) const {
  if (wanted_.empty()) return true;
  call_.check_time();
  return pattern_ ? pattern_->matches(name) : boost::icontains(name, wanted_);
}

bool asks_page_by_name(const Call& call) {
  const std::string order = call.query("sort");
  return call.request.query.contains("page") && !call.parts.contains("name") &&
         (order.empty() || order == "name");
}

void Listing::sort() {
  const JsonColumns by = JsonColumns::parse(call_.query("sort"));
  const bool reverse = call_.asks("sort_reverse");
  if (by.below.empty()) {
    if (reverse) std::reverse(rows_.begin(), rows_.end());
    return;
  }
  // A row exists only as a function that writes JSON. So each row writes the sort column alone,
  // and the key is read back from that text. Every field can be sorted by in this way.
  std::vector<std::pair<SortKey, Row*>> keys;
  keys.reserve(rows_.size());
  std::size_t bytes = 0;
  for (Row& row : rows_) {
    call_.check_time();
    SortKey key = read_sort_key(json_object(row.write, &by));
    bytes += key.text.size();
    keys.emplace_back(std::move(key), &row);
    if (bytes > call_.list_max)
      throw std::invalid_argument("the values to sort by are too large; sort by another field");
  }
  std::stable_sort(keys.begin(), keys.end(), [reverse](const auto& a, const auto& b) {
    return reverse ? b.first < a.first : a.first < b.first;
  });
  std::vector<Row> sorted;
  sorted.reserve(keys.size());
  for (const auto& [key, row] : keys) sorted.push_back(std::move(*row));
  rows_ = std::move(sorted);
}

void Listing::write_rows(JsonWriter& out, std::size_t first, std::size_t count) const {
  constexpr std::size_t kSample = 64;
  const std::size_t most = call_.list_max;
  out.array([&] {
    for (std::size_t i = 0; i < count; ++i) {
      call_.check_time();
      // Estimate the size from the first rows. The margin covers the row that exceeds the limit, so
      // the buffer does not have to be copied to grow.
      if (i == kSample) out.reserve(std::min(out.size() / kSample * count, most) * 3 / 2);
      if (out.size() > most) {
        throw std::invalid_argument(fmt::format(
            "the list is larger than {} MiB; ask for a page, or for columns", most >> 20));
      }
      out.object([&] { rows_[first + i].write(out); });
    }
  });
}

HttpResponse Listing::page(ListSize size, std::size_t first) const {
  const ListPaging paging(call_);
  // The management UI sends paged=true and gets an empty page instead of an error, because a list
  // may shrink between two refreshes.
  if (paging.page > 1 && paging.first() >= size.filtered && !call_.asks("paged")) {
    throw ApiError(400, "page_out_of_range",
                   fmt::format("page {} of {} rows", paging.page, size.filtered));
  }
  const std::size_t count = std::min(paging.size, rows_.size() - std::min(first, rows_.size()));
  // `columns` applies only to the items, so the paging fields are written as raw JSON.
  JsonWriter out(&call_.columns);
  out.object([&] {
    out.value(
        JsonWriter::Raw{fmt::format(R"("filtered_count":{},"item_count":{},"total_count":{},)"
                                    R"("page":{},"page_count":{},"page_size":{},"items":)",
                                    size.filtered, count, size.total, paging.page,
                                    (size.filtered + paging.size - 1) / paging.size, paging.size)});
    write_rows(out, first, count);
  });
  return HttpResponse(200, out.take());
}

HttpResponse Listing::answer() {
  // A list that RabbitMQ does not page is returned complete, unless the request has paged=true.
  if (!call_.request.query.contains("page") || (pages_ == Pages::kNever && !call_.asks("paged"))) {
    sort();
    JsonWriter out(&call_.columns);
    write_rows(out, 0, rows_.size());
    return HttpResponse(200, out.take());
  }
  const ListPaging paging(call_);
  const std::size_t total = rows_.size();
  const NameFilter filter(call_);
  std::erase_if(rows_, [&](const Row& row) { return !filter.matches(row.name); });
  sort();
  return page({total, rows_.size()}, paging.first());
}

}  // namespace leveret::server
