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

// What is missing counts as 0.
std::pair<double, std::string> sort_key(const std::string& json) {
  if (json.find('[') != json.npos && json.find(":\"") > json.find('[')) return {0, json};
  const JsonFields fields = JsonFields::parse(json);
  protocol::FieldValue value{'F', fields.all().bytes()};
  while (value.table() && !value.payload.empty()) value = value.table()->begin()->value;
  return {value.number().value_or(0), std::string(value.number() ? "" : value.payload)};
}

}  // namespace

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

bool NameFilter::takes(const std::string& name) const {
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
  std::vector<std::pair<std::pair<double, std::string>, Row*>> keys;
  keys.reserve(rows_.size());
  std::size_t bytes = 0;
  for (Row& row : rows_) {
    call_.check_time();
    bytes += keys.emplace_back(sort_key(json_object(row.write, &by)), &row).first.second.size();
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
      // With room for the row that goes beyond the limit, so that the text is never copied.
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
  // A list may shrink under a page that refreshes itself.
  if (paging.page > 1 && paging.first() >= size.filtered && !call_.asks("paged")) {
    throw ApiError(400, "page_out_of_range",
                   fmt::format("page {} of {} rows", paging.page, size.filtered));
  }
  const std::size_t count = std::min(paging.size, rows_.size() - std::min(first, rows_.size()));
  // `columns` concerns the items alone.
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
  // Lists that RabbitMQ never cuts stay whole unless the reader insists.
  if (!call_.request.query.contains("page") || (pages_ == Pages::kNever && !call_.asks("paged"))) {
    sort();
    JsonWriter out(&call_.columns);
    write_rows(out, 0, rows_.size());
    return HttpResponse(200, out.take());
  }
  const ListPaging paging(call_);
  const std::size_t total = rows_.size();
  const NameFilter filter(call_);
  std::erase_if(rows_, [&](const Row& row) { return !filter.takes(row.name); });
  sort();
  return page({total, rows_.size()}, paging.first());
}

}  // namespace leveret::server
