#include "protocol/erlang_text.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/membership.h"
#include "server/tools/ctl/table.h"

// The Erlang expressions that `eval` answers, for Puppet and RabbitMQ's Cluster Operator.

namespace leveret::ctl {
namespace {

// Reads an expression from left to right. Throws Failure at the first thing that does not fit.
class PasswordCheckParser {
 public:
  explicit PasswordCheckParser(std::string_view text) : rest_(text) {}

  bool skip(std::string_view token) {
    skip_spaces();
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  void expect(std::string_view token) {
    if (!skip(token)) refuse();
  }
  void expect_end() {
    skip_spaces();
    if (!rest_.empty()) refuse();
  }
  // list_to_binary("text") or <<"text">>.
  std::string binary() {
    const bool is_literal = skip("<<");
    if (!is_literal) {
      expect("list_to_binary");
      expect("(");
    }
    expect("\"");
    std::string text;
    for (char c = next(); c != '"'; c = next()) text += c == '\\' ? unescaped(next()) : c;
    expect(is_literal ? ">>" : ")");
    return text;
  }

 private:
  // The message does not repeat the expression, which may hold a password.
  [[noreturn]] static void refuse() {
    throw Failure(
        EX_USAGE,
        "Leveret cannot evaluate Erlang. `help eval` lists the expressions that it answers.");
  }
  static char unescaped(char letter) {
    constexpr std::string_view kLetters = "bdefnrstv";
    constexpr std::string_view kMeanings = "\b\x7f\x1b\f\n\r \t\v";
    const std::size_t at = kLetters.find(letter);
    return at == kLetters.npos ? letter : kMeanings[at];
  }
  char next() {
    if (rest_.empty()) refuse();
    const char c = rest_.front();
    rest_.remove_prefix(1);
    return c;
  }
  void skip_spaces() {
    while (rest_.find_first_of(" \t\r\n") == 0) rest_.remove_prefix(1);
  }

  std::string_view rest_;
};

void evaluate_password_check(const Invocation& call) {
  PasswordCheckParser text(call.words[1]);
  text.expect("rabbit_access_control:check_user_pass_login");
  text.expect("(");
  const std::string user = text.binary();
  text.expect(",");
  const std::string password = text.binary();
  text.expect(")");
  text.skip(".");
  text.expect_end();

  Invocation check = call;
  check.words[1] = user;
  const std::string body =
      server::json_object([&](JsonWriter& out) { out.field("password", password); });
  const std::string name = protocol::erlang_binary(user);
  // Puppet looks for the word "refused" anywhere, so the other answer does not name the user.
  if (JsonFields::parse(check.ask("POST", "users/{1}/authenticate", body).body)
          .flag("authenticated"))
    return print_out("{{ok,user}}\n");
  print_out("{{refused,{0},\"user '~ts' - invalid credentials\",[{0}]}}\n", name);
}

}  // namespace

void evaluate_expression(const Invocation& call) {
  std::string text = call.words[1];
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t' || c == '\n'; });
  if (text.ends_with('.')) text.pop_back();
  if (text == "rabbit_nodes:reached_target_cluster_size()")
    return print_out("{}\n", Membership(call).serves);
  if (text == "application:get_env(rabbit,plugins_dir)") return print_out("undefined\n");
  evaluate_password_check(call);
}

}  // namespace leveret::ctl
