#include <deque>
#include <fmt/format.h>

#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/runtime/process/logging.h"

namespace leveret::server {
namespace {

HttpResponse get_log(Call& call) {
  const std::deque<LogLine> lines = recent_log();
  Listing list(call, Listing::Pages::kOnRequest);
  for (const LogLine& line : lines) {
    const auto write = [&line](JsonWriter& out) {
      out.field("time", line.time_ms)
          .field("level", line.level)
          .field("area", line.area)
          .field("text", line.text);
    };
    list.add(write, fmt::format("{} {} {}", line.level, line.area, line.text));
  }
  return list.answer();
}

}  // namespace

Endpoints log_endpoints() {
  return {{"GET", "log", Role::kAdministrator, get_log}};
}

}  // namespace leveret::server
