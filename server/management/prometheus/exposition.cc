#include "server/management/prometheus/exposition.h"

#include <algorithm>
#include <cmath>
#include <fmt/format.h>

#include "protocol/utf8.h"

namespace leveret::server {

bool Exposition::asks_for(std::string_view key, std::string_view value) const {
  const auto [first, end] = query_.equal_range(key);
  return std::any_of(first, end,
                     [value](const auto& pair) { return pair.second == value && !value.empty(); });
}

void Exposition::begin(std::string_view name, std::string_view help, std::string_view type) {
  const bool whole = name.starts_with("rabbitmq_") || name.starts_with("leveret_");
  name_ = fmt::format("{}{}",
                      whole                      ? ""
                      : view_ == View::kDetailed ? "rabbitmq_detailed_"
                                                 : "rabbitmq_",
                      name);
  if (type.empty()) type = name.ends_with("_total") ? "counter" : "gauge";
  text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help, type);
}

void Exposition::sample(std::string_view labels, double value, std::string_view suffix) {
  text_ += name_;
  if (!suffix.empty()) text_ += suffix;
  if (!labels.empty()) {
    text_ += '{';
    text_ += labels;
    text_ += '}';
  }
  text_ += ' ';
  if (std::isnan(value)) {
    text_ += "NaN\n";
    return;
  }
  constexpr double kExactBelow = 1e15;
  const auto whole = static_cast<std::int64_t>(std::min(value, kExactBelow));
  if (static_cast<double>(whole) == value) {
    const fmt::format_int digits(whole);
    text_.append(digits.data(), digits.size());
  } else {
    text_ += fmt::to_string(value);
  }
  text_ += '\n';
}

void Exposition::buckets(std::span<const std::uint64_t> bounds,
                         std::span<const std::uint64_t> counts, double unit,
                         const std::string& labels) {
  double so_far = 0;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    // RabbitMQ's dashboard queries bounds spelled like 100.0 and 1e+06. Prometheus 3 normalizes
    // them to that form, but Prometheus 2 does not.
    std::string bound =
        i < bounds.size() ? fmt::format("{:g}", static_cast<double>(bounds[i]) / unit) : "+Inf";
    if (bound.find_first_of(".+") == bound.npos) bound += ".0";
    so_far += static_cast<double>(counts[i]);
    sample(fmt::format("{}{}le=\"{}\"", labels, labels.empty() ? "" : ",", bound), so_far,
           "_bucket");
  }
}

std::string Exposition::labels(Labels pairs) {
  std::string text;
  for (const auto& [name, value] : pairs) {
    text.append(text.empty() ? "" : ",").append(name).append("=\"");
    // Prometheus would refuse the whole response if one label were not UTF-8.
    for (const char c : protocol::valid_utf8(value) ? std::string(value) : percent_encode(value)) {
      if (c == '\\' || c == '"' || c == '\n') text += '\\';
      text += c == '\n' ? 'n' : c;
    }
    text += '"';
  }
  return text;
}

}  // namespace leveret::server
