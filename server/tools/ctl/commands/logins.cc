#include "server/tools/ctl/commands/logins.h"

#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

void print_login_lines(std::string_view label, const std::vector<std::string>& lines) {
  if (lines.empty()) print_out("{:<10} none\n", label);
  for (const std::string& line : lines) {
    print_out("{:<10} {}\n", label, printable(line));
    label = "";
  }
}

void print_login(const Invocation& call, const JsonFields& login) {
  if (login.flag("accepted")) {
    print_login_lines(
        "Login:",
        {login.flag("password_checked") ? "accepted" : "possible; the password was not checked"});
    print_login_lines("User:", {login.text("name")});
    print_login_lines("Back end:", {login.text("backend")});
  }
  if (login.has("dn")) {
    print_login_lines("DN:", {login.text("dn")});
    print_login_lines("Groups:", login.words("groups"));
    for (const std::string& base : login.words("failed_searches"))
      print_login_lines("Warning:", {base + " does not exist, or the search in it has failed"});
  }
  if (!login.flag("accepted")) return;
  print_login_lines("Tags:", login.words("tags"));
  if (login.has("scopes")) return print_login_lines("Scopes:", login.words("scopes"));
  if (login.text("backend") == "http") return;
  const Rows permissions = login.objects("permissions");
  if (permissions.empty()) return print_login_lines("Vhosts:", {});
  print_out("\n");
  print_table(call, {"vhost", "configure", "write", "read", "topics", "source"}, permissions);
}

void run_explain_login(const Invocation& call) {
  std::string password = call.words.size() > 2 ? call.words[2] : "";
  if (call.has("stdin") && !std::getline(std::cin, password))
    throw Failure(EX_USAGE, "Standard input has no password.");
  const std::string body = server::json_object([&](JsonWriter& out) {
    if (call.words.size() > 2 || call.has("stdin")) out.field("password", password);
  });
  const std::string answer = call.ask("POST", "users/{1}/explain-login", body).body;
  const JsonFields login = JsonFields::parse(answer);
  if (call.wants_json()) {
    print_out("{}\n", answer);
  } else {
    print_login(call, login);
  }
  if (!login.flag("accepted"))
    throw Failure(EX_DATAERR, "The login is refused: " + printable(login.text("reason")) + ".");
}

}  // namespace

Command explain_login_command() {
  return {.usage = "explain_login USER [PASSWORD]",
          .summary = "Show why a login works or fails",
          .description =
              "Tries the back ends in order, without the LDAP cache. It prints the DN and the "
              "groups of a directory user, and the tags and permissions that follow. "
              "Without a password, it only looks the user up, for which LDAP needs a service "
              "account. The exit code is 65 if the login is refused.",
          .example = "explain_login ann --stdin < password.txt",
          .options = {{"stdin", "", "Read the password from standard input."}},
          .run = run_explain_login};
}

}  // namespace leveret::ctl
