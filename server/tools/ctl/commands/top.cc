#include <chrono>
#include <cstdint>
#include <thread>

#include "protocol/base/words.h"
#include "protocol/utf8.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/views/top_view.h"

namespace leveret::ctl {
namespace {

constexpr std::chrono::seconds kTopInterval(1);

TopSnapshot fetch_top_snapshot(const Invocation& call) {
  const std::string scope = call.has("vhost") ? "/{v}" : "";
  return {
      call.get("overview"), call.get("attention" + scope + "?page=1&page_size=20").objects("items"),
      call.list("queues" + scope +
                "?explain=true&columns=vhost,name,messages_ready,messages_unacknowledged,consumers,"
                "trouble,severity,loss,message_stats.publish_details,"
                "message_stats.deliver_get_details")};
}

void print_top_reports(const Invocation& call, std::uint64_t count) {
  constexpr TerminalSize kReportSize{1000, 40};
  for (std::uint64_t printed = 1;; ++printed) {
    for (const std::string& line : top_report(fetch_top_snapshot(call), kReportSize))
      print_out("{}\n", line.substr(0, protocol::utf8_cut(line, kReportSize.columns)));
    if (std::fflush(stdout) != 0 || printed == count) return;
    std::this_thread::sleep_for(kTopInterval);
  }
}

// Redraws and handles keys until the next refresh is due. Returns false if the user quits.
bool browse_snapshot(FullScreen& screen, const TopSnapshot& snapshot, TopOrder& order) {
  using Clock = std::chrono::steady_clock;
  constexpr char kControlD = 4;
  const Clock::time_point due = Clock::now() + kTopInterval;
  for (Clock::duration left = kTopInterval; left.count() > 0; left = due - Clock::now()) {
    screen.draw(top_screen(snapshot, order, terminal_size(stdout)));
    const char key =
        screen.read_key(std::chrono::ceil<std::chrono::milliseconds>(left)).value_or('\0');
    if (key == 'q' || key == 'Q' || key == kControlD) return false;
    order.press(key);
  }
  return true;
}

void show_top_screens(const Invocation& call, std::uint64_t count) {
  // If the broker cannot be reached, the terminal is never touched.
  TopSnapshot snapshot = fetch_top_snapshot(call);
  TopOrder order;
  if (count != 1) {
    FullScreen screen;
    for (std::uint64_t shown = 1; shown != count; ++shown) {
      if (!browse_snapshot(screen, snapshot, order)) return;
      snapshot = fetch_top_snapshot(call);
    }
  }
  // With --count, the last screen stays visible, without the list of keys.
  std::vector<ScreenLine> lines = top_screen(snapshot, order, terminal_size(stdout));
  lines.pop_back();
  while (!lines.empty() && lines.back().text.empty()) lines.pop_back();
  for (const ScreenLine& line : lines) print_out("{}\n", line.text);
}

}  // namespace

void run_top(const Invocation& call) {
  const bool live = is_terminal(stdout);
  const auto count = whole_number<std::uint64_t>(call.option("count", live ? "0" : "1"));
  if (!count) throw Failure(EX_USAGE, "--count must be a number.");
  if (live) return show_top_screens(call, *count);
  print_top_reports(call, *count);
}

}  // namespace leveret::ctl
