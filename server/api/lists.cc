#include "server/api/lists.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

#include <boost/algorithm/string/predicate.hpp>

#include "config/pattern.h"

namespace leveret::server {
namespace {

[[noreturn]] void refuse_paging() {
  throw std::invalid_argument("Pagination parameters are invalid");
}

std::size_t paging_number(const std::string& text, std::int64_t most) {
  const auto number = config::whole_number<std::int64_t>(text);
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

void Listing::filter() {
  const std::string wanted = call_.query("name");
  if (wanted.empty()) return;
  std::string error;
  const auto pattern =
      call_.asks("use_regex") ? config::Pattern::compile("(?i)" + wanted, &error) : std::nullopt;
  if (!error.empty()) refuse_paging();
  std::erase_if(rows_, [&](const Row& row) {
    return pattern ? !pattern->matches(row.name) : !boost::icontains(row.name, wanted);
  });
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
  for (Row& row : rows_) keys.emplace_back(sort_key(json_object(row.write, &by)), &row);
  std::stable_sort(keys.begin(), keys.end(), [reverse](const auto& a, const auto& b) {
    return reverse ? b.first < a.first : a.first < b.first;
  });
  std::vector<Row> sorted;
  sorted.reserve(keys.size());
  for (const auto& [key, row] : keys) sorted.push_back(std::move(*row));
  rows_ = std::move(sorted);
}

std::string Listing::items(std::size_t first, std::size_t count) const {
  constexpr std::size_t kSample = 64;
  constexpr std::size_t kBytesMax = 256U << 20;
  JsonWriter out(&call_.columns);
  out.array([&] {
    for (std::size_t i = 0; i < count; ++i) {
      if (i == kSample) out.reserve(std::min(out.size() / kSample * count * 3 / 2, kBytesMax));
      if (out.size() > kBytesMax)
        throw std::invalid_argument(
            "the list is larger than 256 MiB; ask for a page, or for columns");
      out.object([&] { rows_[first + i].write(out); });
    }
  });
  return out.take();
}

HttpResponse Listing::answer() {
  // Lists that RabbitMQ never cuts stay whole unless the reader insists.
  if (!call_.request.query.contains("page") || (pages_ == Pages::kNever && !call_.asks("paged"))) {
    sort();
    return HttpResponse(200, items(0, rows_.size()));
  }
  const std::size_t page = paging_number(call_.query("page"), INT32_MAX);
  const std::size_t size =
      paging_number(config::value_or(call_.request.query, "page_size", "100"), 500);
  const std::size_t total = rows_.size();
  filter();
  sort();
  const std::size_t first = (page - 1) * size;
  // A list may shrink under a page that refreshes itself.
  if (page > 1 && first >= rows_.size() && !call_.asks("paged"))
    throw ApiError(400, "page_out_of_range", fmt::format("page {} of {} rows", page, rows_.size()));
  const std::size_t count = std::min(size, rows_.size() - std::min(first, rows_.size()));
  return HttpResponse(200, json_object([&](JsonWriter& out) {
                        out.field("filtered_count", rows_.size())
                            .field("item_count", count)
                            .field("total_count", total);
                        out.field("page", page)
                            .field("page_count", (rows_.size() + size - 1) / size)
                            .field("page_size", size);
                        out.field("items", JsonWriter::Raw{items(first, count)});
                      }));
}

}  // namespace leveret::server
