#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/base/url.h"

namespace leveret::server {

// Writes Prometheus's text format for one of RabbitMQ's metrics endpoints. The view decides which
// families are written, their prefix, and whether objects are summed.
class Exposition {
 public:
  enum class View : std::uint8_t { kAggregated, kPerObject, kDetailed };
  static constexpr const char* kContentType = "text/plain; version=0.0.4; charset=utf-8";
  using Labels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

  // `query` selects the families and vhosts of kDetailed. It must outlive this object.
  Exposition(View view, const Query& query) : view_(view), query_(query) {}

  View view() const { return view_; }
  // Whether the family is to be written. The empty name stands for the metrics that kDetailed never
  // includes.
  bool wants(std::string_view family) const {
    return view_ != View::kDetailed || asks_for("family", family);
  }
  bool wants_vhost(std::string_view vhost) const {
    return view_ != View::kDetailed || !query_.contains("vhost") || asks_for("vhost", vhost);
  }

  // Begins a metric: a counter if its name ends with _total, else a gauge. A name that begins with
  // neither rabbitmq_ nor leveret_ gets the view's prefix.
  void begin(std::string_view name, std::string_view help, std::string_view type = "");
  // Writes one sample of the current metric. `labels` is a result of labels().
  void sample(std::string_view labels, double value, std::string_view suffix = "");
  void single(std::string_view name, std::string_view help, auto value,
              std::string_view labels = "") {
    begin(name, help);
    sample(labels, static_cast<double>(value));
  }
  // Bounds and sum are divided by `unit`.
  void histogram(std::string_view name, std::string_view help, const auto& values, double unit,
                 const std::string& labels = "") {
    begin(name, help, "histogram");
    histogram_samples(values, unit, labels);
  }
  // One more set of labels of the current histogram.
  void histogram_samples(const auto& values, double unit, const std::string& labels) {
    buckets(values.kBounds, values.buckets, unit, labels);
    sample(labels, static_cast<double>(values.sum) / unit, "_sum");
    sample(labels, static_cast<double>(values.count()), "_count");
  }
  static std::string labels(Labels pairs);

  void expect(std::size_t more_bytes) { text_.reserve(text_.size() + more_bytes); }
  std::string take() { return std::move(text_); }

 private:
  bool asks_for(std::string_view key, std::string_view value) const;
  void buckets(std::span<const std::uint64_t> bounds, std::span<const std::uint64_t> counts,
               double unit, const std::string& labels);

  const View view_;
  const Query& query_;
  std::string name_;
  std::string text_;
};

}  // namespace leveret::server
