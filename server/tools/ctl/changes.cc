#include <cstdint>
#include <fmt/format.h>
#include <functional>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/password.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/files.h"

namespace leveret::ctl {
namespace {

using Call = const Invocation&;
using Write = std::function<void(JsonWriter&)>;

void put_json(Call call, std::string_view path, const Write& write) {
  call.ask("PUT", path, server::json_object(write));
}

std::function<void(Call)> deleter(const char* path, int missing = EX_UNAVAILABLE) {
  return [=](Call call) { call.ask("DELETE", path, "", missing); };
}

// Standard input keeps it out of the list of processes.
std::string password_of(Call call) {
  std::string line;
  if (call.words.size() > 2) return call.words[2];
  if (!std::getline(std::cin, line))
    throw Failure(EX_USAGE, "expected a password, as an argument or on standard input");
  return line;
}

void add_user(Call call) {
  if (call.send("GET", "users/{1}").status == 200)
    throw Failure(EX_SOFTWARE, call.fill(R"(User "{1}" already exists)"));
  put_json(call, "users/{1}",
           [&](JsonWriter& out) { out.field("password", password_of(call)).field("tags", ""); });
  call.announce("Done. The user can enter no vhost until set_permissions allows it.");
}

void change_password(Call call) {
  const JsonFields user = call.get("users/{1}", EX_NOUSER);
  put_json(call, "users/{1}", [&](JsonWriter& out) {
    out.field("password", call.words[0] == "clear_password" ? "" : password_of(call))
        .field("tags", user.words("tags"));
  });
}

void set_user_tags(Call call) {
  const JsonFields user = call.get("users/{1}", EX_NOUSER);
  put_json(call, "users/{1}", [&](JsonWriter& out) {
    for (const char* kept : {"password_hash", "hashing_algorithm"})
      out.field(kept, user.text(kept));
    out.field("tags", std::vector(call.words.begin() + 2, call.words.end()));
  });
}

void authenticate_user(Call call) {
  const std::string body =
      server::json_object([&](JsonWriter& out) { out.field("password", password_of(call)); });
  if (!JsonFields::parse(call.ask("POST", "users/{1}/authenticate", body).body)
           .flag("authenticated"))
    throw Failure(EX_DATAERR, call.fill(R"(failed to authenticate user "{1}")"));
  fmt::print("Success\n");
}

void set_permissions(Call call) {
  const bool topic = call.words[0] == "set_topic_permissions";
  call.get("users/{1}", EX_NOUSER);
  put_json(call, topic ? "topic-permissions/{v}/{1}" : "permissions/{v}/{1}", [&](JsonWriter& out) {
    out.field(topic ? "exchange" : "configure", call.words[2])
        .field("write", call.words[3])
        .field("read", call.words[4]);
  });
}

// For rabbitmqctl it is no error if the user has no such permission.
void clear_permissions(Call call) {
  std::string path = "permissions/{v}/{1}";
  if (call.words[0] == "clear_topic_permissions")
    path = "topic-" + path + (call.words.size() > 2 ? "/{2}" : "");
  if (!call.as_rabbitmqctl) return deleter(path.c_str())(call);
  call.get("users/{1}");
  call.get("vhosts/{v}?disable_stats=true");
  if (call.send("GET", path).status != 404) call.ask("DELETE", path);
}

void put_vhost(Call call) {
  if (call.words[0] == "update_vhost_metadata") call.get("vhosts/{1}?disable_stats=true");
  put_json(call, "vhosts/{1}", [&](JsonWriter& out) {
    for (const char* key : {"description", "tags"}) {
      if (call.has(key)) out.field(key, call.option(key));
    }
    if (call.has("default-queue-type"))
      out.field("default_queue_type", call.option("default-queue-type"));
  });
}

void set_policy(Call call) {
  const auto priority = whole_number<std::int32_t>(call.option("priority", "0"));
  if (!priority) throw Failure(EX_USAGE, "--priority is a number");
  put_json(call, call.words[0] == "set_policy" ? "policies/{v}/{1}" : "operator-policies/{v}/{1}",
           [&](JsonWriter& out) {
             out.field("pattern", call.words[2])
                 .field("definition", JsonFields::parse(call.words[3]).all());
             out.field("priority", priority).field("apply-to", call.option("apply-to", "all"));
           });
}

std::function<void(Call)> parameter_setter(const char* path) {
  return [=](Call call) {
    put_json(call, path, [&](JsonWriter& out) {
      out.field("value",
                JsonFields::parse("{\"value\":" + call.words.back() + "}").require("value"));
    });
  };
}

void set_user_limits(Call call) {
  const JsonFields limits = JsonFields::parse(call.words[2]);
  call.get("users/{1}", EX_NOUSER);
  for (const auto& limit : limits.all()) {
    put_json(call, "user-limits/{1}/" + percent_encode(limit.name),
             [&](JsonWriter& out) { out.field("value", limit.value); });
  }
}

void clear_user_limits(Call call) {
  if (call.words[2] != "all") return deleter("user-limits/{1}/{2}", EX_NOUSER)(call);
  deleter("user-limits/{1}/max-connections", EX_NOUSER)(call);
  deleter("user-limits/{1}/max-channels", EX_NOUSER)(call);
}

void set_cluster_name(Call call) {
  put_json(call, "cluster-name", [&](JsonWriter& out) { out.field("name", call.words[1]); });
}

void close_all_connections(Call call) {
  if (!call.has("global")) return deleter("vhosts/{v}/connections?reason={1}")(call);
  for (const JsonFields& vhost : call.list("vhosts?disable_stats=true"))
    call.ask("DELETE", "vhosts/" + percent_encode(vhost.text("name")) + "/connections?reason={1}");
}

void delete_queue(Call call) {
  const std::string path = fmt::format("queues/{{v}}/{{1}}?if-empty={}&if-unused={}",
                                       call.has("if-empty"), call.has("if-unused"));
  fmt::print("Queue was successfully deleted with {} ready messages\n",
             call.ask("DELETE", path, "", EX_USAGE).header("x-message-count"));
}

void export_definitions(Call call) {
  const std::string text = call.ask("GET", "definitions").body;
  if (call.words[1] == "-") return fmt::print("{}\n", text);
  call.announce(R"(Exporting definitions in JSON to a file at "{1}")");
  write_private_file(call.words[1], text);
}

void import_definitions(Call call) {
  const std::string text = read_file(call.words.size() > 1 ? call.words[1] : "-");
  const bool dry_run = call.has("dry-run");
  const char* path = dry_run ? "definitions?dry_run=true" : "definitions?report=true";
  const JsonFields report = JsonFields::parse(call.ask("POST", path, text).body);
  for (const JsonFields& item : report.objects("objects")) {
    if (!item.text("remark").empty())
      fmt::print(stderr, "{}: {}\n", cell_text(item, "object"), cell_text(item, "remark"));
  }
  if (dry_run) {
    fmt::print("This was a dry run: {} new, {} changed, {} in conflict, {} refused.\n",
               report.integer("new"), report.integer("changed"), report.integer("conflict"),
               report.integer("refused"));
    if (report.integer("refused") > 0) throw Failure(EX_DATAERR, "not all could be imported");
    return;
  }
  if (report.integer("refused") > 0)
    throw Failure(EX_DATAERR, "not all could be imported; the rest is");
  fmt::print(
      "Successfully started definition import. It is complete: {} new, {} changed, {} in "
      "conflict.\n",
      report.integer("new"), report.integer("changed"), report.integer("conflict"));
}

}  // namespace

Commands change_commands() {
  return {
      {"add_user USER [PASSWORD]", R"(Adding user "{1}")", add_user},
      {"change_password USER [PASSWORD]", R"(Changing password for user "{1}")", change_password},
      {"authenticate_user USER [PASSWORD]", R"(Authenticating user "{1}")", authenticate_user},
      {"set_user_tags USER [TAG...]", R"(Setting tags for user "{1}" to [{*}])", set_user_tags},
      {"delete_user USER", R"(Deleting user "{1}")", deleter("users/{1}", EX_NOUSER)},
      {"set_permissions USER CONFIGURE WRITE READ",
       R"(Setting permissions for user "{1}" in vhost "{v}")", set_permissions},
      {"set_topic_permissions USER EXCHANGE WRITE READ",
       R"(Setting topic permissions for user "{1}" in vhost "{v}")", set_permissions},
      {"clear_permissions USER", R"(Clearing permissions for user "{1}" in vhost "{v}")",
       clear_permissions},
      {"clear_topic_permissions USER [EXCHANGE]",
       R"(Clearing topic permissions for user "{1}" in vhost "{v}")", clear_permissions},
      {"clear_password USER", R"(Clearing password for user "{1}")", change_password},
      {"hash_password PASSWORD", "",
       [](Call call) { fmt::print("{}\n", config::hash_password(call.words[1])); }},
      {"set_user_limits USER JSON", R"(Setting limits for user "{1}")", set_user_limits},
      {"clear_user_limits USER LIMIT", R"(Clearing {2} for user "{1}")", clear_user_limits},
      {"clear_vhost_limits", R"(Clearing limits for vhost "{v}")",
       deleter("parameters/vhost-limits/{v}/limits")},
      {"add_vhost VHOST", R"(Adding vhost "{1}")", put_vhost},
      {"update_vhost_metadata VHOST", R"(Updating metadata of vhost "{1}")", put_vhost},
      {"delete_vhost VHOST", R"(Deleting vhost "{1}")", deleter("vhosts/{1}", EX_DATAERR)},
      {"set_vhost_limits JSON", R"(Setting limits for vhost "{v}")",
       parameter_setter("parameters/vhost-limits/{v}/limits")},
      {"set_policy NAME PATTERN JSON",
       R"(Setting policy "{1}" for pattern "{2}" to "{3}" with priority "{p}" for vhost "{v}")",
       set_policy},
      {"set_operator_policy NAME PATTERN JSON", R"(Setting operator policy "{1}" for vhost "{v}")",
       set_policy},
      {"clear_policy NAME", R"(Clearing policy "{1}" on vhost "{v}")", deleter("policies/{v}/{1}")},
      {"clear_operator_policy NAME", R"(Clearing operator policy "{1}" on vhost "{v}")",
       deleter("operator-policies/{v}/{1}")},
      {"set_parameter COMPONENT NAME JSON", R"(Setting runtime parameter "{2}")",
       parameter_setter("parameters/{1}/{v}/{2}")},
      {"clear_parameter COMPONENT NAME", R"(Clearing runtime parameter "{2}")",
       deleter("parameters/{1}/{v}/{2}")},
      {"set_global_parameter NAME JSON", R"(Setting global runtime parameter "{1}")",
       parameter_setter("global-parameters/{1}")},
      {"clear_global_parameter NAME", R"(Clearing global runtime parameter "{1}")",
       deleter("global-parameters/{1}")},
      {"set_cluster_name NAME", "Setting cluster name to {1}", set_cluster_name},
      {"enable_feature_flag NAME", R"(Enabling feature flag "{1}")",
       [](Call call) { call.ask("PUT", "feature-flags/{1}/enable"); }},
      {"restart_shovel NAME", "Restarting shovel {1}", deleter("shovels/vhost/{v}/{1}/restart")},
      {"delete_shovel NAME", "Deleting shovel {1}", deleter("shovels/vhost/{v}/{1}")},
      {"close_all_connections REASON", "Closing connections", close_all_connections},
      {"close_all_user_connections USER REASON", "Closing connections of user {1}",
       deleter("connections/username/{1}?reason={2}")},
      {"purge_queue QUEUE", "Purging queue '{1}' in vhost '{v}'",
       deleter("queues/{v}/{1}/contents")},
      {"delete_queue QUEUE", "Deleting queue '{1}' on vhost '{v}'", delete_queue},
      {"close_connection NAME REASON", "Closing connection {1}",
       deleter("connections/{1}?reason={2}")},
      {"export_definitions FILE", "", export_definitions},
      {"import_definitions [FILE]", "", import_definitions},
  };
}

}  // namespace leveret::ctl
