"""Every name that the broker knows is in the reference. The names come from the sources and from the binary.

Each test also checks how many names it has found, so that it fails if the sources change their form.
"""
import json
import re
import subprocess
from functools import cache

from daemon import binary
from markdown_pages import ROOT, code_spans, manual_pages, read, row_names, sections

CONFIGURATION = "docs/configuration.md"
EXCHANGES = "docs/exchanges.md"
QUEUES = "docs/queues-and-policies.md"
ROUTING = "docs/content-routing.md"


@cache
def sources(*folders):
    paths = sorted(path for folder in folders for path in (ROOT / folder).rglob("*") if path.suffix in (".cc", ".h"))
    return re.sub(r"(?m)^\s*//.*$", "", "\n".join(read(path) for path in paths))


def strings_in(code):
    """The string literals in a piece of C++, with those behind the constants of config/ that it names."""
    constants = dict(re.findall(r'\b(k[A-Z]\w+) = "([^"]+)";', sources("config")))
    return [literal or constants[name] for literal, name in re.findall(r'"([^"]+)"|\b(k[A-Z]\w+)', code)
            if literal or name in constants]


def table(name):
    """The C++ initializer of a constant in config/."""
    return re.search(rf"\b{name} =[^;]*?\{{(.*?)\}}\)?;", sources("config"), re.S)[1]


def first_strings(name):
    """The first member of each entry of a table of structs."""
    return strings_in(" ".join(re.findall(r'\{("[^"]+"|k[A-Z]\w+),', table(name))))


@cache
def schema():
    return json.loads(subprocess.check_output([binary(), "--config-schema"], timeout=60))


def mappings_of(key):
    return [form for form in key.get("anyOf", []) if "properties" in form]


def schema_keys(*path):
    mapping = schema()
    for name in path:
        mapping = mappings_of(mapping["properties"][name])[0]
    return set(mapping["properties"])


def yaml_key_groups(mapping=None):
    """The keys of each YAML mapping. The schema is made from the tables that the loader follows."""
    keys = (mapping or schema())["properties"]
    inner = [form for name, key in keys.items() if name not in ("arguments", "definition") for form in mappings_of(key)]
    return [set(keys), *(group for form in inner for group in yaml_key_groups(form))]


def shovel_keys():
    code = read("config/model/shovel_settings.cc")
    of_both_ends = re.findall(r'keys\.\w+\(side \+ "([\w-]+)"', code)
    return {*re.findall(r'keys\.\w+\("([\w-]+)"', code),
            *(side + key for key in of_both_ends for side in ("src-", "dest-"))}


def words_in_code_spans(*pages):
    return {word for page in pages for span in code_spans(read(page)) for word in re.findall(r"[\w-]+", span)}


def variables_in(code):
    return {*re.findall(r'getenv\("(\w+)"\)', code), *re.findall(r'"((?:LEVERET|RABBITMQ)_\w*[A-Z])"', code)}


def test_the_keys_of_each_yaml_mapping_have_rows_in_one_section():
    groups = yaml_key_groups()
    assert len(groups) >= 25 and sum(map(len, groups)) >= 180
    documented = [{name.split(".")[-1] for name in row_names(text)} for text in sections(read(CONFIGURATION))]
    # The keys of a further certificate repeat three keys of `tls`, so any one section that has them all counts.
    missing = [min((keys - rows for rows in documented), key=len) for keys in groups]
    assert [keys for keys in missing if keys] == []


def test_the_reference_has_no_key_that_the_broker_lacks():
    known = set().union(*yaml_key_groups())
    tables = re.findall(r"(?m)^\| key \|.*\n(?:\|.*\n)+", read(CONFIGURATION))
    documented = {part for name in row_names("".join(tables)) for part in name.split(".")}
    assert len(documented) >= 140
    assert documented - known == set()


def test_exactly_the_shovel_keys_have_rows():
    assert len(shovel_keys()) >= 23
    tables = re.findall(r"(?mi)^\| key \|.*\n(?:\|.*\n)+", read("docs/shovels.md"))
    assert row_names("".join(tables)) == shovel_keys()


def test_every_command_line_option_has_a_row():
    usage = subprocess.check_output([binary(), "--help"], text=True, timeout=60)
    # The parser also recognises some wrong options, only to refuse them with a hint.
    parsed = re.findall(r'"(--[a-z][a-z-]+)"(?!\) \{\s*throw)', sources("server/runtime/options"))
    options = {*re.findall(r"--[a-z][a-z-]+", usage), *parsed}
    assert len(options) >= 20
    assert options - set(re.findall(r"[\w-]+", " ".join(row_names(read(CONFIGURATION))))) == set()


def test_every_environment_variable_of_the_broker_has_a_row():
    modules = [f"server/{path.name}" for path in (ROOT / "server").iterdir() if path.name != "tools"]
    variables = variables_in(sources("config", *modules))
    # The broker puts these names together from a prefix and a suffix.
    prefixes, suffixes = (strings_in(re.search(rf"{name} = \{{(.*)\}}", sources("server/runtime/options"))[1])
                          for name in ("kPrefixes", "kDefaults"))
    variables |= {prefix + suffix for prefix in prefixes for suffix in suffixes}
    assert len(variables) >= 45
    assert variables - row_names(read(CONFIGURATION)) == set()


def test_every_environment_variable_of_the_tools_is_in_the_manual():
    variables = {name for name in variables_in(sources("server/tools")) if name.startswith(("LEVERET_", "RABBITMQ_"))}
    assert len(variables) >= 3
    assert variables - words_in_code_spans(*manual_pages()) == set()


def test_every_exchange_type_has_a_row():
    types = set(re.findall(r'TYPE\(k\w+, "([\w-]+)"\)', read("config/model/exchange_types.h")))
    assert len(types) >= 13
    assert types - row_names(read(EXCHANGES)) == set()


def test_every_exchange_and_binding_argument_has_a_row():
    arguments = {name for keys in ("kExchangeKeys", "kBindingKeys", "kRuleKeys") for name in first_strings(keys)}
    assert len(arguments) >= 16
    assert arguments - row_names(read(EXCHANGES) + read(ROUTING) + read("server/links/README.md")) == set()


def test_every_queue_argument_has_a_row():
    arguments = schema_keys("queues", "arguments")
    assert len(arguments) >= 27
    assert arguments - row_names(read(QUEUES)) - row_names(read("docs/streams.md")) == set()


def test_every_policy_key_has_a_row():
    keys = schema_keys("policies", "definition")
    assert len(keys) >= 44
    assert keys - row_names(read(QUEUES)) == set()


def test_every_other_x_argument_and_header_is_in_the_manual():
    code = sources("config", "exchange", "protocol", "queue", "server/core", "server/frontends")
    names = set(re.findall(r'"(x-[a-z-]*[a-z])"', code))
    assert len(names) >= 65
    names -= words_in_code_spans("docs/scatter-gather.md", "docs/consumer-patterns.md")
    pages = (EXCHANGES, QUEUES, ROUTING, "docs/dead-letters.md", "docs/streams.md", "docs/mqtt.md",
             "docs/stomp.md", "docs/shovels.md", "docs/federation.md", "docs/discarded-messages.md",
             "docs/amqp-1-0.md")
    # Names that only the broker sets are described beside its source.
    notes = ("exchange/README.md", "queue/selection/README.md", "server/frontends/mqtt/README.md",
             "server/links/README.md", "exchange/content/README.md", "server/frontends/amqp10/README.md")
    assert names - words_in_code_spans(*pages, *notes) == set()
