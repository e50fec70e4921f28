#include <fmt/format.h>
#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

void list_stream_tracking(const Invocation& call) {
  print_table(call, {"consumer_tag", "offset", "offset_lag"},
              call.get("queues/{v}/{1}").objects("positions"));
}

// Adds the column "held_by" to a group of the API.
JsonFields with_holder_names(const JsonFields& group) {
  std::string names;
  for (const JsonFields& holder : group.objects("holders")) {
    const std::string tag = holder.text_or("consumer_tag");
    names += fmt::format("{}{}{}{}", names.empty() ? "" : ", ", tag, tag.empty() ? "" : " on ",
                         holder.text_or("connection_name"));
  }
  return JsonFields::parse(server::json_object([&](JsonWriter& out) {
    for (const auto& [name, value] : group.all()) out.field(name, value);
    out.field("held_by", names);
  }));
}

void list_message_groups(const Invocation& call) {
  const JsonFields answer = call.get(fmt::format("queues/{{v}}/{{1}}/groups?count={}{}",
                                                 call.has("count") ? call.count_limit() : 100,
                                                 call.words.size() > 2 ? "&name={2}" : ""));
  Rows groups = answer.objects("groups");
  for (JsonFields& group : groups) group = with_holder_names(group);
  print_table(call,
              {"key", "messages_ready", "messages_unacknowledged", "age_ms",
               call.wants_json() ? "holders" : "held_by"},
              groups);
  if (std::ssize(groups) < answer.integer("group_count")) {
    print_err("These are the largest {} of {} groups. Use --count for more.\n", groups.size(),
              answer.integer("group_count"));
  }
  if (!answer.flag("complete"))
    print_err("The queue is too large to count completely, so groups or messages are missing.\n");
}

void delete_queue(const Invocation& call) {
  if (needs_confirmation(call)) {
    const JsonFields queue = call.get(
        "queues/{v}/{1}?columns=messages,messages_ready,messages_dlx,messages_waiting", EX_USAGE);
    std::int64_t held = 0;
    for (const char* key : {"messages_dlx", "messages_waiting"})
      held += queue.has(key) ? queue.integer(key) : 0;
    const std::int64_t messages = queue.integer("messages") + held;
    const bool will_be_refused = call.has("if-empty") && queue.integer("messages_ready") + held > 0;
    if (messages > 0 && !will_be_refused) {
      confirm(fmt::format("Delete queue '{}' in vhost '{}' with {}?", call.words[1],
                          call.fill("{v}"), count_of(messages, "message")));
    }
  }
  const std::string path = fmt::format("queues/{{v}}/{{1}}?if-empty={}&if-unused={}",
                                       call.has("if-empty"), call.has("if-unused"));
  print_out("Queue was successfully deleted with {} ready messages\n",
            call.ask("DELETE", path, "", EX_USAGE).header("x-message-count"));
}

// Returns the key of a setting that takes waiting messages out of the queue, or an empty text.
std::string setting_that_drops(const JsonFields& queue) {
  const JsonFields arguments = queue.object("arguments");
  const JsonFields policy = queue.object("effective_policy_definition");
  for (const char* key : {"message-ttl", "max-length", "max-length-bytes", "expires"}) {
    if (arguments.has(std::string("x-") + key) || policy.has(key)) return key;
  }
  return {};
}

void pause_queue(const Invocation& call) {
  if (needs_confirmation(call)) {
    const JsonFields queue =
        call.get("queues/{v}/{1}?columns=type,state,arguments,effective_policy_definition");
    const std::string setting = setting_that_drops(queue);
    if (!setting.empty() && queue.text_or("type") != "stream" &&
        queue.text_or("state") != "paused") {
      confirm(fmt::format(
          "Queue '{}' has {}, so it can drop or refuse messages during a pause. Pause it?",
          call.words[1], setting));
    }
  }
  call.ask("PUT", "queues/{v}/{1}/pause");
}

}  // namespace

CommandGroup queue_commands() {
  std::vector<Command> commands{
      {.usage = "list_queues [COLUMN...]",
       .summary = "List the queues of a vhost",
       .description = "Separate the columns with spaces or commas.",
       .example = "list_queues name messages_ready consumers",
       .default_columns = "name messages",
       .extra_columns =
           "messages_ready messages_unacknowledged messages_persistent message_bytes consumers "
           "memory durable auto_delete exclusive arguments type state policy operator_policy "
           "leader messages_ram message_bytes_ready message_bytes_unacknowledged "
           "head_message_timestamp consumer_utilisation effective_policy_definition segments "
           "first_offset next_offset offset_lag consumer_capacity",
       .announcement = "Timeout: {t}.0 seconds ...\nListing queues for vhost {v}",
       .run = column_list_handler("queues/{v}")},
      {.usage = "list_exchanges [COLUMN...]",
       .summary = "List the exchanges of a vhost",
       .description = "The default exchange has an empty name.",
       .example = "list_exchanges name type durable",
       .default_columns = "name type",
       .extra_columns = "durable auto_delete internal arguments policy",
       .announcement = "Listing exchanges for vhost {v}",
       .run = column_list_handler("exchanges/{v}")},
      {.usage = "list_bindings [COLUMN...]",
       .summary = "List the bindings of a vhost",
       .description = "The list includes each queue's binding to the default exchange.",
       .example = "list_bindings -p shop",
       .default_columns = "source_name=source source_kind=source_type destination_name=destination "
                          "destination_kind=destination_type routing_key arguments",
       .announcement = "Listing bindings for vhost {v}",
       .run = column_list_handler("bindings/{v}?explain=true")},
      {.usage = "list_groups QUEUE [TEXT]",
       .summary = "List the message groups of a queue",
       .description = "Shows each key of x-group-by with its backlog, the age of its oldest "
                      "message, and the consumers that hold its messages. The largest backlog "
                      "comes first. With TEXT, it lists only the keys that contain it.",
       .example = "list_groups jobs --count 10",
       .options = {{"count", "NUMBER", "List at most this many groups. The default is 100."}},
       .announcement = "Listing groups of queue '{1}' in vhost '{v}'",
       .run = list_message_groups},
      {.usage = "list_stream_tracking QUEUE",
       .summary = "List the stored offsets of stream consumers",
       .description = "Shows where each consumer tag resumes, and how far it is behind.",
       .example = "list_stream_tracking events",
       .announcement = "Listing where consumers resume",
       .run = list_stream_tracking},
      {.usage = "delete_queue QUEUE",
       .summary = "Delete a queue and its messages",
       .description = "On a terminal, it asks first if the queue has messages.",
       .example = "delete_queue orders --if-empty",
       .options = {{"if-empty", "", "Fail if the queue has ready messages."},
                   {"if-unused", "", "Fail if the queue has consumers."},
                   kYesOption},
       .announcement = "Deleting queue '{1}' on vhost '{v}'",
       .run = delete_queue},
      delete_exchange_command(),
      unbind_command(),
      {.usage = "pause_queue QUEUE",
       .summary = "Stop the deliveries of a queue",
       .description = "The queue still accepts messages, and its consumers stay connected. A "
                      "durable queue stays paused after a restart. On a terminal, it asks first if "
                      "the queue has a TTL or a length limit.",
       .example = "pause_queue orders",
       .options = {kYesOption},
       .announcement = "Pausing queue '{1}' in vhost '{v}'",
       .run = pause_queue},
      {.usage = "resume_queue QUEUE",
       .summary = "Let a paused queue deliver again",
       .description = "It fails if a policy pauses the queue.",
       .example = "resume_queue orders",
       .announcement = "Resuming queue '{1}' in vhost '{v}'",
       .run = [](const Invocation& call) { call.ask("PUT", "queues/{v}/{1}/resume"); }},
  };
  return {"Queues, exchanges and bindings", std::move(commands)};
}

}  // namespace leveret::ctl
