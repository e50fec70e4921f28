#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fmt/format.h>
#include <string>
#include <sys/ioctl.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "protocol/base/words.h"
#include "protocol/utf8.h"
#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

double rate_in(const JsonFields& row, const char* details) {
  return row.object("message_stats")
      .object(details)
      .find("rate")
      .value_or(protocol::FieldValue())
      .number()
      .value_or(0);
}

// The busiest, and among the idle ones the fullest.
Rows busiest_queues(const Invocation& call, std::size_t most) {
  const Rows all = call.list(std::string(call.has("vhost") ? "queues/{v}" : "queues") +
                             "?columns=vhost,name,messages_ready,messages_unacknowledged,consumers,"
                             "message_stats.publish_details,message_stats.deliver_get_details");
  std::multimap<std::pair<double, std::int64_t>, const JsonFields*, std::greater<>> ranked;
  for (const JsonFields& row : all)
    ranked.emplace(std::pair(rate_in(row, "publish_details") + rate_in(row, "deliver_get_details"),
                             row.integer("messages_ready")),
                   &row);
  Rows rows;
  for (auto at = ranked.begin(); at != ranked.end() && rows.size() < most; ++at)
    rows.push_back(*at->second);
  return rows;
}

std::vector<std::string> top_lines(const Invocation& call, std::size_t height) {
  const JsonFields all = call.get("overview");
  std::vector lines{
      fmt::format("{}  connections {}  queues {}  consumers {}", cell_text(all, "cluster_name"),
                  cell_text(all, "object_totals.connections"),
                  cell_text(all, "object_totals.queues"),
                  cell_text(all, "object_totals.consumers")),
      fmt::format("in {:.0f}/s  out {:.0f}/s  waiting {}  in progress {}",
                  rate_in(all, "publish_details"), rate_in(all, "deliver_get_details"),
                  cell_text(all, "queue_totals.messages_ready"),
                  cell_text(all, "queue_totals.messages_unacknowledged"))};
  for (const JsonFields& finding : call.get("attention?page=1&page_size=3").objects("items"))
    lines.push_back(
        fmt::format("! {}: {}", cell_text(finding, "name"), cell_text(finding, "text")));
  lines.emplace_back();
  Grid grid = grid_of(
      {"IN/S=message_stats.publish_details.rate", "OUT/S=message_stats.deliver_get_details.rate",
       "WAITING=messages_ready", "UNACKED=messages_unacknowledged", "CONSUMERS=consumers",
       "VHOST=vhost", "QUEUE=name"},
      busiest_queues(call, height - std::min(height, lines.size() + 2)));
  align(grid);
  for (const auto& line : grid) lines.push_back(fmt::to_string(fmt::join(line, "  ")));
  return lines;
}

// The terminal's modes are left alone, so Ctrl-C needs no cleaning up. A pipe gets one screen.
void run_top(const Invocation& call) {
  const bool live = ::isatty(STDOUT_FILENO) != 0;
  const auto screens = whole_number<std::uint64_t>(call.option("count", live ? "0" : "1"));
  if (!screens) throw Failure(EX_USAGE, "--count is a number");
  for (std::uint64_t shown = 1;; ++shown) {
    winsize size{};
    if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) size = {40, 1000, 0, 0};
    std::string screen = live ? "\033[H\033[J" : "";
    for (const std::string& line : top_lines(call, size.ws_row))
      screen.append(line, 0, protocol::utf8_cut(line, size.ws_col)).append("\n");
    fmt::print("{}", screen);
    if (std::fflush(stdout) != 0 || shown == *screens) return;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

}  // namespace

Commands top_commands() {
  return {{"top", "", run_top}};
}

}  // namespace leveret::ctl
