#include "server/tools/ctl/views/top_view.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fmt/ranges.h>
#include <string_view>
#include <tuple>

#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

constexpr std::string_view kSortKeys = "anrucio";
constexpr std::size_t kFindingsInReport = 3;

double message_rate(const JsonFields& row, const char* details) {
  const JsonFields figures = row.object("message_stats").object(details);
  return figures.get("rate").number().value_or(0);
}

struct QueueFigures {
  explicit QueueFigures(const JsonFields& queue)
      : row(&queue),
        name(cell_text(queue, "name")),
        ready(queue.count_or("messages_ready", 0)),
        unacked(queue.count_or("messages_unacknowledged", 0)),
        consumers(queue.count_or("consumers", 0)),
        in(message_rate(queue, "publish_details")),
        out(message_rate(queue, "deliver_get_details")) {
    const std::string level = queue.text_or("severity", "none");
    severity = level == "none" ? 0 : level == "notice" ? 1 : 2;
    if (queue.flag("loss")) severity = kLoss;
  }

  static constexpr int kLoss = 3;

  const JsonFields* row;
  std::string name;
  std::uint64_t ready;
  std::uint64_t unacked;
  std::uint64_t consumers;
  double in;
  double out;
  int severity = 0;  // 0: no problem, 1: a notice, 2: a warning, or kLoss
};

bool sorts_before(char key, const QueueFigures& a, const QueueFigures& b) {
  switch (key) {
    case 'n':
      return a.name < b.name;
    case 'r':
      return a.ready > b.ready;
    case 'u':
      return a.unacked > b.unacked;
    case 'c':
      return a.consumers > b.consumers;
    case 'i':
      return a.in > b.in;
    case 'o':
      return a.out > b.out;
    default:
      return std::tuple(a.severity, a.in + a.out, a.ready) >
             std::tuple(b.severity, b.in + b.out, b.ready);
  }
}

std::string totals_line(const JsonFields& overview) {
  return fmt::format(
      "{}  connections {}  queues {}  consumers {}", cell_text(overview, "cluster_name"),
      cell_text(overview, "object_totals.connections"), cell_text(overview, "object_totals.queues"),
      cell_text(overview, "object_totals.consumers"));
}

std::string rates_line(const JsonFields& overview, const char* ready, const char* unacked) {
  return fmt::format("in {:.0f}/s  out {:.0f}/s  {} {}  {} {}",
                     message_rate(overview, "publish_details"),
                     message_rate(overview, "deliver_get_details"), ready,
                     cell_text(overview, "queue_totals.messages_ready"), unacked,
                     cell_text(overview, "queue_totals.messages_unacknowledged"));
}

std::string finding_text(const JsonFields& finding) {
  return cell_text(finding, "name") + ": " + cell_text(finding, "text");
}

// Findings are wrapped, because their cause is at the end. They get about a third of the screen.
void add_finding_lines(std::vector<ScreenLine>& lines, const Rows& findings, TerminalSize size) {
  const std::size_t end = lines.size() + size.rows / 3;
  std::size_t shown = 0;
  for (const JsonFields& finding : findings) {
    const auto parts = wrap_text(finding_text(finding), std::max<std::size_t>(size.columns, 3) - 2);
    if (shown > 0 && lines.size() + parts.size() > end) break;
    const std::string severity = finding.text_or("severity");
    const LineStyle style = finding.flag("loss")    ? LineStyle::kAlarm
                            : severity == "notice"  ? LineStyle::kPlain
                            : severity == "warning" ? LineStyle::kWarning
                                                    : LineStyle::kAlarm;
    for (const std::string& part : parts)
      lines.push_back({(&part == parts.data() ? "! " : "  ") + part, style});
    ++shown;
  }
  if (shown < findings.size()) lines.push_back({"  Run 'leveretctl attention' for more."});
}

Grid queue_grid(const std::vector<QueueFigures>& queues, TopOrder order, std::size_t width) {
  Grid grid{{"QUEUE", "PROBLEM", "READY", "UNACKED", "CONSUMERS", "IN/S", "OUT/S", "VHOST"}};
  constexpr std::string_view kKeyOfColumn = "narucio";
  const bool ascending = (order.key == 'n') != order.reversed;
  grid[0].at(kKeyOfColumn.find(order.key)) += ascending ? "↑" : "↓";
  // A long name must not push all figures off the screen.
  const std::size_t name_width = std::max<std::size_t>(width, 80) - 56;
  for (const QueueFigures& queue : queues) {
    grid.push_back(
        {truncate_text(queue.name, name_width),
         queue.severity == QueueFigures::kLoss ? "loss" : cell_text(*queue.row, "trouble"),
         std::to_string(queue.ready), std::to_string(queue.unacked),
         std::to_string(queue.consumers), fmt::format("{:.1f}", queue.in),
         fmt::format("{:.1f}", queue.out), cell_text(*queue.row, "vhost")});
  }
  return grid;
}

}  // namespace

void TopOrder::press(char pressed) {
  if (kSortKeys.find(pressed) == kSortKeys.npos) return;
  reversed = pressed == key && !reversed;
  key = pressed;
}

std::vector<ScreenLine> top_screen(const TopSnapshot& snapshot, TopOrder order, TerminalSize size) {
  std::vector<ScreenLine> lines{{totals_line(snapshot.overview)},
                                {rates_line(snapshot.overview, "ready", "unacked")}};
  // A stream keeps its messages after they were read, so they are no backlog.
  if (const std::uint64_t retained = snapshot.overview.object("flow").count_or("in_streams", 0))
    lines.back().text += fmt::format("  (ready includes {} in streams)", retained);
  add_finding_lines(lines, snapshot.findings, size);
  lines.emplace_back();

  std::vector<QueueFigures> queues(snapshot.queues.begin(), snapshot.queues.end());
  std::stable_sort(queues.begin(), queues.end(), [&](const auto& a, const auto& b) {
    return order.reversed ? sorts_before(order.key, b, a) : sorts_before(order.key, a, b);
  });
  // The table's header and the list of keys take one line each.
  const std::size_t room = size.rows - std::min(size.rows, lines.size() + 2);
  while (queues.size() > room) queues.pop_back();
  const std::vector<std::string> table = aligned_lines(queue_grid(queues, order, size.columns));
  lines.push_back({table[0], LineStyle::kHeader});
  constexpr std::array kStyles{LineStyle::kPlain, LineStyle::kPlain, LineStyle::kWarning,
                               LineStyle::kAlarm};
  for (std::size_t i = 0; i < queues.size(); ++i)
    lines.push_back({table[i + 1], kStyles.at(static_cast<std::size_t>(queues[i].severity))});

  lines.resize(size.rows - 1);
  lines.push_back(
      {"q quit  sort: a attention  n name  r ready  u unacked  c consumers  i in  o out"});
  for (ScreenLine& line : lines) line.text = truncate_text(line.text, size.columns);
  return lines;
}

std::vector<std::string> top_report(const TopSnapshot& snapshot, TerminalSize size) {
  std::vector lines{totals_line(snapshot.overview),
                    rates_line(snapshot.overview, "waiting", "in progress")};
  for (std::size_t i = 0; i < std::min(snapshot.findings.size(), kFindingsInReport); ++i)
    lines.push_back("! " + finding_text(snapshot.findings[i]));
  lines.emplace_back();

  std::vector<QueueFigures> queues(snapshot.queues.begin(), snapshot.queues.end());
  std::stable_sort(queues.begin(), queues.end(), [](const auto& a, const auto& b) {
    return std::tuple(a.in + a.out, a.ready) > std::tuple(b.in + b.out, b.ready);
  });
  Rows busiest;
  for (const QueueFigures& queue : queues) {
    if (lines.size() + busiest.size() + 2 >= size.rows) break;
    busiest.push_back(*queue.row);
  }
  Grid grid = grid_of(
      {"IN/S=message_stats.publish_details.rate", "OUT/S=message_stats.deliver_get_details.rate",
       "WAITING=messages_ready", "UNACKED=messages_unacknowledged", "CONSUMERS=consumers",
       "VHOST=vhost", "QUEUE=name"},
      busiest);
  align(grid);
  for (const auto& line : grid) lines.push_back(fmt::to_string(fmt::join(line, "  ")));
  return lines;
}

}  // namespace leveret::ctl
