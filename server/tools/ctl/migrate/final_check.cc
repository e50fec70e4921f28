#include "server/tools/ctl/migrate/final_check.h"

#include <chrono>
#include <fmt/format.h>
#include <thread>

#include "server/tools/ctl/interaction.h"

namespace leveret::ctl::migration {
namespace {

bool has_no_connections(OldBroker& old) {
  old.disconnect();
  // RabbitMQ removes a connection from its list shortly after it has confirmed the close.
  for (int attempt = 0; attempt < 20; ++attempt) {
    if (old.count_other_connections() == 0) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return false;
}

void check_delayed_messages(OldBroker& old, FinalCheck* result) {
  for (const JsonFields& exchange :
       old.list("exchanges?columns=vhost,name,type,messages_delayed")) {
    if (exchange.text("type") != "x-delayed-message") continue;
    const std::string shown =
        QueueName{exchange.text("vhost"), exchange.text("name")}.shown("exchange");
    const std::optional<std::int64_t> count = old.delayed_messages(exchange);
    if (!count) {
      result->left_behind.push_back(
          fmt::format("RabbitMQ does not report whether {} holds delayed messages.", shown));
    } else if (*count > 0) {
      result->wait = fmt::format("The {} holds {}.", shown, count_of(*count, "delayed message"));
    }
  }
}

}  // namespace

FinalCheck run_final_check(OldBroker& from, const NewBroker& to, Mover& mover) {
  FinalCheck result;
  if (to.has_shovels() || !has_no_connections(from)) return result;
  try {
    // Before the queues, so that a message whose delay ends in between is found in its queue.
    check_delayed_messages(from, &result);
    if (!result.wait.empty()) {
      mover.watch().note_activity();
      return result;
    }
    mover.watch().look_at_everything();
    if (!mover.watch().is_idle() || !mover.watch().is_quiet()) return result;
    result.wait = mover.report().uncounted_messages();
    if (!result.wait.empty()) return result;
    for (std::string& text : mover.report().left_behind())
      result.left_behind.push_back(std::move(text));
  } catch (const server::AmqpRefusal& refusal) {
    result.wait = fmt::format("RabbitMQ refuses a request: {}", refusal.what());
    return result;
  }
  result.is_over = has_no_connections(from);
  if (result.is_over) mover.watch().close_balances();
  return result;
}

}  // namespace leveret::ctl::migration
