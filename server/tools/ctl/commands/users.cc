#include <cstddef>
#include <iostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/password.h"
#include "protocol/utf8.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/commands/logins.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// A password on standard input does not show in the process list.
std::string read_password(const Invocation& call) {
  std::string line;
  if (call.words.size() > 2) return call.words[2];
  if (!std::getline(std::cin, line))
    throw Failure(EX_USAGE, "Give the password as an argument or on standard input.");
  return line;
}

void add_user(const Invocation& call) {
  if (call.send("GET", "users/{1}").status == 200)
    throw Failure(EX_SOFTWARE, call.fill(R"(User "{1}" already exists)"));
  put_json(call, "users/{1}",
           [&](JsonWriter& out) { out.field("password", read_password(call)).field("tags", ""); });
  call.announce("Done. Use set_permissions to give the user access to a vhost.");
}

void change_password(const Invocation& call) {
  const JsonFields user = call.get("users/{1}", EX_NOUSER);
  put_json(call, "users/{1}", [&](JsonWriter& out) {
    out.field("password", call.words[0] == "clear_password" ? "" : read_password(call))
        .field("tags", user.words("tags"));
  });
}

// Reads one name from each line of standard input, which may come from a spreadsheet.
std::vector<std::string> read_user_names() {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  constexpr std::string_view kSpaces = " \t\r";
  std::vector<std::string> names;
  for (std::string line; std::getline(std::cin, line);) {
    if (line.find('\0') != std::string::npos || !protocol::valid_utf8(line))
      throw Failure(EX_DATAERR, "Standard input is not UTF-8 text. Save the user names as UTF-8.");
    if (line.starts_with(kByteOrderMark)) line.erase(0, kByteOrderMark.size());
    const std::size_t first = line.find_first_not_of(kSpaces);
    if (first != std::string::npos)
      names.push_back(line.substr(first, line.find_last_not_of(kSpaces) - first + 1));
  }
  return names;
}

void generate_passwords(const Invocation& call) {
  std::vector<std::string> names(call.words.begin() + 1, call.words.end());
  if (names.empty()) names = read_user_names();
  if (names.empty())
    throw Failure(EX_USAGE, "Give the user names as arguments or on standard input.");
  const std::string body = server::json_object([&](JsonWriter& out) {
    out.field("users", names).field("replace", call.has("replace"));
    if (call.has("like")) out.field("like", call.option("like"));
  });
  const JsonFields answer =
      JsonFields::parse(call.ask("POST", "users/generate-passwords", body).body);
  print_table(call, {"user=name", "password"}, answer.objects("users"));
}

void print_password_hash(const Invocation& call) {
  print_out("{}\n", config::hash_password(call.words[1]));
}

void set_user_tags(const Invocation& call) {
  const JsonFields user = call.get("users/{1}", EX_NOUSER);
  put_json(call, "users/{1}", [&](JsonWriter& out) {
    for (const char* kept : {"password_hash", "hashing_algorithm"})
      out.field(kept, user.text(kept));
    out.field("tags", std::vector(call.words.begin() + 2, call.words.end()));
  });
}

void authenticate_user(const Invocation& call) {
  const std::string body =
      server::json_object([&](JsonWriter& out) { out.field("password", read_password(call)); });
  if (!JsonFields::parse(call.ask("POST", "users/{1}/authenticate", body).body)
           .flag("authenticated"))
    throw Failure(EX_DATAERR, call.fill(R"(failed to authenticate user "{1}")"));
  print_out("Success\n");
}

void set_permissions(const Invocation& call) {
  const bool topic = call.words[0] == "set_topic_permissions";
  call.get("users/{1}", EX_NOUSER);
  put_json(call, topic ? "topic-permissions/{v}/{1}" : "permissions/{v}/{1}", [&](JsonWriter& out) {
    out.field(topic ? "exchange" : "configure", call.words[2])
        .field("write", call.words[3])
        .field("read", call.words[4]);
  });
}

void set_permissions_globally(const Invocation& call) {
  call.get("users/{1}", EX_NOUSER);
  for (const JsonFields& vhost : call.list("vhosts?disable_stats=true&columns=name")) {
    put_json(call, "permissions/" + percent_encode(vhost.text("name")) + "/{1}",
             [&](JsonWriter& out) {
               out.field("configure", call.words[2])
                   .field("write", call.words[3])
                   .field("read", call.words[4]);
             });
  }
}

// rabbitmqctl succeeds if the user has no such permission.
void clear_permissions(const Invocation& call) {
  std::string path = "permissions/{v}/{1}";
  if (call.words[0] == "clear_topic_permissions")
    path = "topic-" + path + (call.words.size() > 2 ? "/{2}" : "");
  if (!call.as_rabbitmqctl) return delete_handler(path.c_str())(call);
  call.get("users/{1}");
  call.get("vhosts/{v}?disable_stats=true");
  if (call.send("GET", path).status != 404) call.ask("DELETE", path);
}

void list_user_limits(const Invocation& call) {
  const bool for_one_user = call.has("user");
  if (for_one_user && call.option("user").empty())
    throw Failure(EX_USAGE, "--user must not be empty.");
  const Rows rows =
      call.list(for_one_user ? "user-limits/" + percent_encode(call.option("user")) : "user-limits",
                EX_NOUSER);
  if (!for_one_user || call.option("formatter", "table") != "table")
    return print_table(call, {"user", "limits=value"}, rows);
  print_out("{}\n", rows.empty() ? "{}" : cell_json(rows.front(), "value"));
}

void set_user_limits(const Invocation& call) {
  const JsonFields limits =
      parse_json_object(call.words[2], "The list of limits", R"('{"max-connections":10}')");
  call.get("users/{1}", EX_NOUSER);
  for (const auto& limit : limits.all()) {
    put_json(call, "user-limits/{1}/" + percent_encode(limit.name),
             [&](JsonWriter& out) { out.field("value", limit.value); });
  }
}

void clear_user_limits(const Invocation& call) {
  if (call.words[2] != "all") return delete_handler("user-limits/{1}/{2}", EX_NOUSER)(call);
  delete_handler("user-limits/{1}/max-connections", EX_NOUSER)(call);
  delete_handler("user-limits/{1}/max-channels", EX_NOUSER)(call);
}

}  // namespace

CommandGroup user_commands() {
  std::vector<Command> commands{
      {.usage = "list_users",
       .summary = "List the users and their tags",
       .description =
           "Covers the broker's own users, not those of an external authentication service.",
       .example = "list_users",
       .announcement = "Listing users",
       .run = list_handler("users", "user=name tags")},
      {.usage = "add_user USER [PASSWORD]",
       .summary = "Create a user",
       .description =
           "Without PASSWORD, it reads one line from standard input. That keeps the password out "
           "of the process list. A new user has no tags and no permissions.",
       .example = "add_user app < password.txt",
       .announcement = R"(Adding user "{1}")",
       .run = add_user},
      {.usage = "generate_passwords [USER...]",
       .summary = "Create users with random passwords",
       .description =
           "Without USER, it reads up to 10,000 names from standard input, one on each line. The "
           "passwords are printed only once. They get a fast hash, so that many devices can log in "
           "at once.",
       .example = "generate_passwords --like device < names.txt > passwords.tsv",
       .options = {{"like", "USER", "Give new users the permissions and limits of this user."},
                   {"replace", "", "Give existing users new passwords, instead of failing."}},
       .run = generate_passwords},
      {.usage = "delete_user USER",
       .summary = "Delete a user",
       .description = "Also deletes the user's permissions.",
       .example = "delete_user app",
       .announcement = R"(Deleting user "{1}")",
       .run = delete_handler("users/{1}", EX_NOUSER)},
      {.usage = "change_password USER [PASSWORD]",
       .summary = "Change a user's password",
       .description = "Without PASSWORD, it reads one line from standard input.",
       .example = "change_password app < password.txt",
       .announcement = R"(Changing password for user "{1}")",
       .run = change_password},
      {.usage = "clear_password USER",
       .summary = "Remove a user's password",
       .description = "The user can no longer log in with a password.",
       .example = "clear_password app",
       .announcement = R"(Clearing password for user "{1}")",
       .run = change_password},
      {.usage = "authenticate_user USER [PASSWORD]",
       .summary = "Check a user's password",
       .description = "Without PASSWORD, it reads one line from standard input. The exit code is "
                      "65 if the password is wrong.",
       .example = "authenticate_user app < password.txt",
       .announcement = R"(Authenticating user "{1}")",
       .run = authenticate_user},
      explain_login_command(),
      {.usage = "hash_password PASSWORD",
       .summary = "Print a salted hash of a password",
       .description = "Use the result as `password_hash` in a configuration or definitions file. "
                      "It needs no broker.",
       .example = "hash_password s3cret",
       .run = print_password_hash},
      {.usage = "set_user_tags USER [TAG...]",
       .summary = "Replace a user's tags",
       .description =
           "The tags `management`, `policymaker`, `monitoring` and `administrator` give access to "
           "the management UI and the HTTP API. Without a tag, it removes all tags.",
       .example = "set_user_tags ops administrator",
       .announcement = R"(Setting tags for user "{1}" to [{*}])",
       .run = set_user_tags},
      {.usage = "list_permissions",
       .summary = "List the permissions in a vhost",
       .description = "Prints one line for each user who may use the vhost.",
       .example = "list_permissions -p shop",
       .announcement = R"(Listing permissions for vhost "{v}")",
       .run = list_handler("vhosts/{v}/permissions", "user configure write read")},
      {.usage = "list_user_permissions USER",
       .summary = "List a user's permissions in all vhosts",
       .description = "Prints one line for each vhost that the user may use.",
       .example = "list_user_permissions app",
       .announcement = R"(Listing permissions for user "{1}")",
       .run = list_handler("users/{1}/permissions", "vhost configure write read")},
      {.usage = "set_permissions USER CONFIGURE WRITE READ",
       .summary = "Grant a user access to a vhost",
       .description = "CONFIGURE, WRITE and READ are regular expressions for the names of queues "
                      "and exchanges.",
       .example = "set_permissions -p shop app '^app-' '.*' '.*'",
       .announcement = R"(Setting permissions for user "{1}" in vhost "{v}")",
       .run = set_permissions},
      {.usage = "set_permissions_globally USER CONFIGURE WRITE READ",
       .summary = "Grant a user access to all vhosts",
       .description = "Runs `set_permissions` in each vhost that exists now.",
       .example = "set_permissions_globally app '^app-' '.*' '.*'",
       .announcement = R"(Setting permissions for user "{1}" in all virtual hosts)",
       .run = set_permissions_globally},
      {.usage = "clear_permissions USER",
       .summary = "Revoke a user's access to a vhost",
       .description = "The user's permissions in other vhosts stay.",
       .example = "clear_permissions -p shop app",
       .announcement = R"(Clearing permissions for user "{1}" in vhost "{v}")",
       .run = clear_permissions},
      {.usage = "list_topic_permissions",
       .summary = "List the topic permissions in a vhost",
       .description = "Prints one line for each user and exchange.",
       .example = "list_topic_permissions -p shop",
       .announcement = R"(Listing topic permissions for vhost "{v}")",
       .run = list_handler("vhosts/{v}/topic-permissions", "user exchange write read")},
      {.usage = "list_user_topic_permissions USER",
       .summary = "List a user's topic permissions",
       .description = "Covers all vhosts.",
       .example = "list_user_topic_permissions app",
       .announcement = R"(Listing topic permissions for user "{1}")",
       .run = list_handler("users/{1}/topic-permissions", "vhost exchange write read")},
      {.usage = "set_topic_permissions USER EXCHANGE WRITE READ",
       .summary = "Restrict a user's routing keys on an exchange",
       .description = "WRITE is a regular expression for the routing keys that the user may "
                      "publish with. READ is one for the keys that the user may bind with.",
       .example = "set_topic_permissions app amq.topic '^order' '.*'",
       .announcement = R"(Setting topic permissions for user "{1}" in vhost "{v}")",
       .run = set_permissions},
      {.usage = "clear_topic_permissions USER [EXCHANGE]",
       .summary = "Remove a user's topic permissions",
       .description = "Without EXCHANGE, it removes them for all exchanges of the vhost.",
       .example = "clear_topic_permissions app amq.topic",
       .announcement = R"(Clearing topic permissions for user "{1}" in vhost "{v}")",
       .run = clear_permissions},
      {.usage = "list_user_limits",
       .summary = "List the limits of users",
       .description = "Prints a table of all users who have a limit.",
       .example = "list_user_limits --user app",
       .options = {{"user", "USER", "Print the limits of this user as one JSON object."}},
       .announcement = "Listing limits of users",
       .run = list_user_limits},
      {.usage = "set_user_limits USER JSON",
       .summary = "Set limits for a user",
       .description = "JSON is an object with keys such as `max-connections` and `max-channels`. "
                      "Limits that it does not name stay.",
       .example = R"(set_user_limits app '{"max-connections":10}')",
       .announcement = R"(Setting limits for user "{1}")",
       .run = set_user_limits},
      {.usage = "clear_user_limits USER LIMIT",
       .summary = "Remove a limit of a user",
       .description =
           "LIMIT is the key of a limit. `all` removes `max-connections` and `max-channels`.",
       .example = "clear_user_limits app max-connections",
       .announcement = R"(Clearing {2} for user "{1}")",
       .run = clear_user_limits},
  };
  return {"Users and permissions", std::move(commands)};
}

}  // namespace leveret::ctl
