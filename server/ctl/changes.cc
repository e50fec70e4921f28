#include <cstdint>
#include <fmt/format.h>
#include <fstream>
#include <functional>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <vector>

#include "config/words.h"
#include "server/ctl/commands.h"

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
}

void change_password(Call call) {
  const JsonFields user = call.get("users/{1}", EX_NOUSER);
  put_json(call, "users/{1}", [&](JsonWriter& out) {
    out.field("password", password_of(call)).field("tags", user.words("tags"));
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

void add_vhost(Call call) {
  put_json(call, "vhosts/{1}", [&](JsonWriter& out) {
    for (const char* key : {"description", "tags"}) {
      if (call.has(key)) out.field(key, call.option(key));
    }
    if (call.has("default-queue-type"))
      out.field("default_queue_type", call.option("default-queue-type"));
  });
}

void set_policy(Call call) {
  const auto priority = config::whole_number<std::int32_t>(call.option("priority", "0"));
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
      out.field("value", JsonFields::parse(call.words.back()).all());
    });
  };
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
  // The file has the hashes of passwords.
  ::umask(S_IRWXG | S_IRWXO);
  if (!(std::ofstream(call.words[1]) << text).flush())
    throw Failure(EX_DATAERR, "cannot write " + call.words[1]);
}

void import_definitions(Call call) {
  const std::string path = call.words.size() > 1 ? call.words[1] : "/dev/stdin";
  std::ostringstream text;
  if (!(text << std::ifstream(path).rdbuf())) throw Failure(EX_DATAERR, "cannot read " + path);
  const JsonFields report =
      JsonFields::parse(call.ask("POST", "definitions?report=true", text.str()).body);
  for (const JsonFields& item : report.objects("objects")) {
    if (!item.text("remark").empty())
      fmt::print(stderr, "{}: {}\n", cell_text(item, "object"), cell_text(item, "remark"));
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
      {"set_user_tags USER [TAG...]", R"(Setting tags for user "{1}")", set_user_tags},
      {"delete_user USER", R"(Deleting user "{1}")", deleter("users/{1}", EX_NOUSER)},
      {"set_permissions USER CONFIGURE WRITE READ",
       R"(Setting permissions for user "{1}" in vhost "{v}")", set_permissions},
      {"set_topic_permissions USER EXCHANGE WRITE READ",
       R"(Setting topic permissions for user "{1}" in vhost "{v}")", set_permissions},
      {"clear_permissions USER", R"(Clearing permissions for user "{1}" in vhost "{v}")",
       deleter("permissions/{v}/{1}")},
      {"add_vhost VHOST", R"(Adding vhost "{1}")", add_vhost},
      {"delete_vhost VHOST", R"(Deleting vhost "{1}")", deleter("vhosts/{1}", EX_DATAERR)},
      {"set_vhost_limits JSON", R"(Setting limits for vhost "{v}")",
       parameter_setter("parameters/vhost-limits/{v}/limits")},
      {"set_policy NAME PATTERN JSON",
       R"(Setting policy "{1}" for pattern "{2}" to "{3}" for vhost "{v}")", set_policy},
      {"set_operator_policy NAME PATTERN JSON", R"(Setting operator policy "{1}" for vhost "{v}")",
       set_policy},
      {"clear_policy NAME", R"(Clearing policy "{1}" on vhost "{v}")", deleter("policies/{v}/{1}")},
      {"clear_operator_policy NAME", R"(Clearing operator policy "{1}" on vhost "{v}")",
       deleter("operator-policies/{v}/{1}")},
      {"set_parameter COMPONENT NAME JSON", R"(Setting runtime parameter "{2}")",
       parameter_setter("parameters/{1}/{v}/{2}")},
      {"clear_parameter COMPONENT NAME", R"(Clearing runtime parameter "{2}")",
       deleter("parameters/{1}/{v}/{2}")},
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
