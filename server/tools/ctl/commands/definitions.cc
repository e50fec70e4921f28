#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/definitions_yaml.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/migrate/migrate.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

constexpr CommandOption kDefinitionsFormatOption{
    "format", "json|yaml", "Default: `yaml` if FILE ends in `.yaml` or `.yml`, and else `json`."};

bool is_yaml_format(const Invocation& call, const std::string& file) {
  if (!call.has("format")) return file.ends_with(".yaml") || file.ends_with(".yml");
  if (call.option("format") != "json" && call.option("format") != "yaml")
    throw Failure(EX_USAGE, "--format must be json or yaml.");
  return call.option("format") == "yaml";
}

void print_conversion_warnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) print_err("Warning: {}\n", printable(warning));
}

void export_definitions(const Invocation& call) {
  const bool is_yaml = is_yaml_format(call, call.words[1]);
  std::string text = call.ask("GET", "definitions").body;
  std::vector<std::string> warnings;
  if (is_yaml) text = definitions_as_yaml(text, &warnings);
  print_conversion_warnings(warnings);
  if (call.words[1] == "-") return print_out("{}{}", text, is_yaml ? "" : "\n");
  call.announce(fmt::format(R"(Exporting definitions in {} to a file at "{{1}}")",
                            is_yaml ? "YAML" : "JSON"));
  write_private_file(call.words[1], text);
}

// Returns the broker's report.
JsonFields upload_definitions(const Invocation& call) {
  const std::string file = call.words.size() > 1 ? call.words[1] : "-";
  std::string text = read_file(file);
  std::vector<std::string> warnings;
  // Earlier releases exported JSON whatever the file's name was.
  if (is_yaml_format(call, file) && (call.has("format") || !text.starts_with('{')))
    text = definitions_as_json(text, file == "-" ? "Standard input" : file, &warnings);
  print_conversion_warnings(warnings);
  const char* path = call.has("dry-run") ? "definitions?dry_run=true" : "definitions?report=true";
  try {
    const ProgressLine progress(call, "Importing definitions");
    return JsonFields::parse(call.ask("POST", path, text).body);
  } catch (const Failure& failure) {
    if (std::string_view(failure.what()) != "not_json") throw;
    // The broker does not say where the error is.
    try {
      parse_json_object(text, file == "-" ? "Standard input" : file);
    } catch (const Failure& located) {
      throw Failure(failure.code, located.what());
    }
    throw;
  }
}

void import_definitions(const Invocation& call) {
  const JsonFields report = upload_definitions(call);
  for (const JsonFields& item : report.objects("objects")) {
    if (!item.text("remark").empty())
      print_err("{}: {}\n", cell_text(item, "object"), cell_text(item, "remark"));
  }
  if (call.has("dry-run")) {
    print_out("This was a dry run: {} new, {} changed, {} in conflict, {} refused.\n",
              report.integer("new"), report.integer("changed"), report.integer("conflict"),
              report.integer("refused"));
    if (report.integer("refused") > 0)
      throw Failure(EX_DATAERR, "Some objects cannot be imported.");
    return;
  }
  if (report.integer("refused") > 0)
    throw Failure(EX_DATAERR, "Some objects could not be imported. All others were imported.");
  print_out(
      "Successfully started definition import. It is complete: {} new, {} changed, {} in "
      "conflict.\n",
      report.integer("new"), report.integer("changed"), report.integer("conflict"));
}

}  // namespace

CommandGroup definition_commands() {
  std::vector<Command> commands{
      {.usage = "backup FILE",
       .summary = "Back up definitions and messages to a file",
       .description =
           "Writes an archive of the running broker with its definitions, messages and streams. It "
           "needs the tag `administrator`. The FILE `-` is standard output.\nTo restore the "
           "archive, run `leveret --restore FILE` with an empty data directory.",
       .example = "backup broker.lvb",
       .run = take_backup},
      {.usage = "export_definitions FILE",
       .summary = "Export the definitions as JSON or YAML",
       .description = "Exports users, vhosts, permissions, policies, queues, exchanges and "
                      "bindings, but no messages. The file contains password hashes, so only its "
                      "owner can read a new file. The FILE `-` is standard output.\nA YAML export "
                      "is a valid configuration file. It has no global parameters.",
       .example = "export_definitions definitions.json",
       .options = {kDefinitionsFormatOption},
       .run = export_definitions},
      {.usage = "import_definitions [FILE]",
       .summary = "Import definitions from a JSON or YAML file",
       .description = "Takes an export of Leveret or RabbitMQ, and returns when the import is "
                      "complete. Without FILE, it reads standard input.\nA user without the keys "
                      "`password` and `password_hash` keeps the current password. The import is "
                      "refused if it would leave no administrator with a password.",
       .example = "import_definitions definitions.json --dry-run",
       .options = {{"dry-run", "", "Report what would change, and change nothing."},
                   kDefinitionsFormatOption},
       .run = import_definitions},
      {.usage = "migrate URL",
       .summary = "Move a running RabbitMQ to this broker",
       .description = "URL is RabbitMQ's management URL. The command checks both brokers, imports "
                      "the definitions, moves the messages and copies the streams. It ends when "
                      "RabbitMQ can be switched off. It can be interrupted and run again.",
       .example =
           "migrate http://admin@rabbit.example:15672 --password-file password.txt --dry-run",
       .options =
           {{"dry-run", "", "Stop after the check."},
            {"force", "", "Continue even if the check has found problems."},
            {"password-file", "FILE",
             "Read RabbitMQ's password from this file. `-` is standard input."},
            {"amqp-url", "URL", "RabbitMQ's AMQP address. Default: taken from its listeners."},
            {"source-ca", "FILE", "Trust these CA certificates for RabbitMQ."},
            {"source-cert", "FILE", "Present this client certificate to RabbitMQ."},
            {"source-key", "FILE", "The private key for `--source-cert`."},
            {"source-insecure", "", "Do not verify RabbitMQ's certificate."},
            {"move", "PATTERN",
             "Move the queues whose whole name matches this regular expression as soon as they "
             "have no consumer in RabbitMQ."},
            {"parallel", "NUMBER", "Move this many queues at the same time. Default: 32."},
            {"quiet-period", "SECONDS",
             "How long a client must stay away from RabbitMQ to count as gone. Default: 10."}},
       .run = migrate},
  };
  return {"Backup and migration", std::move(commands)};
}

}  // namespace leveret::ctl
