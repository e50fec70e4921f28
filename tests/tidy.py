#!/usr/bin/env python3
"""Rules of the code base that no compiler checks: includes between modules, owning event loops, lengths, words."""
import re
import sys
from collections import Counter, defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
MAY_INCLUDE = {
    "protocol": {"protocol"},
    "config": {"config", "protocol"},
    "exchange": {"exchange", "config", "protocol"},
    "queue": {"queue", "config", "protocol"},
    "server": {"server", "queue", "exchange", "config", "protocol"},
}
COLUMNS_MAX = 100
LINES_MAX = 600
SOURCES_PER_CLASS_MAX = 3
FILES_PER_FOLDER_MAX = 60
# Handles, iterators and guards that only their owner may create. A class that has a job of its own is no friend.
MAY_HAVE_FRIENDS = {"client_context.h", "event_loop.h", "link_task.h", "loose_entries.h", "mutex.h", "queue_store.h",
                    "shared_map.h", "sqlite.h", "topic_trie.h", "value.h", "yaml_reader.h"}
MEMBER_DEFINITION = re.compile(r"^(?:[\w\[][^(=\n]*[ &*])?([A-Z]\w+)::~?\w+\(", re.M)
BANNED = re.compile(r"\b(TO" r"DO|FIX" r"ME|X" r"XX)\b")
# The headers of the client layer make these names visible. Only AMQP's fast path and MQTT's sessions may use them.
BELOW_CLIENTS = re.compile(r"\b(QueueHost|queues_of|tell_queue|store_of|journal_of|Control&|route_message)")
INCLUDE = re.compile(r'^#include "(.*)"', re.M)
NAMESPACE = re.compile(r"^namespace \S+ {(?![\s\S]*^namespace \S+ {)", re.M)  # the last one of a file
HOME_CLASS = re.compile(r"^// Home loop:.*\n(?://.*\n)*class (\w+).*\n((?:.*\n)*?)(?: private:| protected:|};)", re.M)
DECLARATION = re.compile(r"^((?:  //.*\n)*)  (?!static|using|explicit)\w[^\n(=]*[ &*](\w+)\(", re.M)
LOCAL_NAME = re.compile(
    r"^(?!template|using|namespace|static_assert)"
    r"(?:(?:struct|class|enum class) (\w+)|[a-zA-Z][^(=\n{]*[ *&](\w+)(?:\(| =|\[|\{|;))", re.M)


def read_sources():
    # Not git's list: this must work in an unpacked archive, and in a checkout of another user.
    return {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8") for folder in [*MAY_INCLUDE, "tests"]
            for path in sorted((ROOT / folder).rglob("*")) if path.suffix in (".h", ".cc")}


def read_modules(cmake):
    """The modules of server/ in their order, each with those that it may use."""
    found = re.findall(r"^module\(\w+/(\w+)(?: COLD)?(.*)\)", cmake, re.M)
    declared = {name: used.split() for name, used in found}
    return {"bench": [], **declared}


def module_of(name):
    """None for the wiring, which may use every module, and for files outside server/GROUP/MODULE."""
    parts = name.split("/")
    return parts[2] if parts[0] == "server" and len(parts) > 3 else None


def text_problems(name, text):
    lines = text.split("\n")
    if len(lines) > LINES_MAX and not name.startswith("tests/"):
        yield f"{name}: {len(lines)} lines, more than {LINES_MAX}"
    if name.endswith(".h") and "#pragma once" not in lines:
        yield f"{name}: no #pragma once"
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS_MAX:
            yield f"{name}:{number}: {len(line)} columns, more than {COLUMNS_MAX}"
        if re.match("server/frontends/(?!amqp/|mqtt/sessions/)", name) and BELOW_CLIENTS.search(line):
            yield f"{name}:{number}: a front end reaches the broker only through server/core/clients"
        if BANNED.search(line):
            yield f"{name}:{number}: unfinished work is not noted in the code"


def arrow_problems(sources, modules):
    for place, (module, used) in enumerate(modules.items()):
        for other in sorted(set(used) - set(list(modules)[:place])):
            yield f"server/CMakeLists.txt: {module} uses {other}, which does not stand before it"
    for name, text in sources.items():
        folder, module = name.split("/")[0], module_of(name)
        if (own := module_of(name.removeprefix("tests/unit/"))) and own not in modules:
            yield f"{name}: {own} is no module of server/CMakeLists.txt"
            continue
        for header in INCLUDE.findall(text) if folder in MAY_INCLUDE else []:
            if header.split("/")[0] not in MAY_INCLUDE[folder]:
                yield f"{name}: {folder}/ may not include {header}"
            elif module and header.startswith("server/") and module_of(header) not in [module, *modules[module]]:
                yield f"{name}: the module {module} may not include {header}"


def unchecked_functions(sources):
    """Public functions of classes with a home loop, defined outside the class, that do not begin by asserting it."""
    server = {name: text for name, text in sources.items() if name.startswith("server/")}
    classes = ((header, *found) for header, text in server.items() for found in HOME_CLASS.findall(text))
    for header, owner, public in classes:
        functions = "|".join(name for comment, name in DECLARATION.findall(public) if "Any thread" not in comment)
        for name, text in server.items():
            for found in re.finditer(rf"^\w.*\b({owner}::(?:{functions}))\([^{{;]*{{\n(.*)", text, re.M):
                if "assert_home();" not in found[2] and NAMESPACE.search(text)[0] in server[header]:
                    yield name, found[1], found.start(2)


def thread_problems(sources):
    for name, function, _ in unchecked_functions(sources):
        yield f"{name}: {function}() does not begin with assert_home()"
    for name, text in sources.items():
        if name.startswith("tests/") or name == "protocol/base/mutex.h":
            continue
        if re.search(r"std::\w*mutex\b", text):
            yield f"{name}: Clang cannot check a std::mutex; use protocol/base/mutex.h"
        for mutex in re.findall(r"\bMutex (\w+);", text):
            if not re.search(rf"LV_(GUARDED_BY|REQUIRES)\({mutex}\)", text):
                yield f"{name}: nothing says what {mutex} guards"


def name_problems(sources):
    """Sources are compiled in batches, where two local names would meet."""
    places = defaultdict(set)
    for name, text in sources.items():
        if name.startswith("tests/"):
            continue
        space = tuple(re.findall(r"^namespace (\S+) {", text, re.M))
        for block in re.findall(r"^namespace {$(.*?)^}  // namespace$", text, re.M | re.S):
            for found in LOCAL_NAME.findall(block):
                places[space, "".join(found)].add(name)
    for (_, local), names in places.items():
        if len(names) > 1:
            yield f"{' and '.join(sorted(names))}: each has a local {local}"


def size_problems(sources):
    """Small files must not hide a large class, or a folder without a subject."""
    classes, folders = defaultdict(set), Counter()
    for name, text in sources.items():
        if name.startswith("tests/"):
            continue
        folders[Path(name).parent] += 1
        if re.search(r"^ *friend (class|struct)", text, re.M) and Path(name).name not in MAY_HAVE_FRIENDS:
            yield f"{name}: has a friend; give the other class an interface"
        for owner in MEMBER_DEFINITION.findall(text) if name.endswith(".cc") else []:
            classes[(*re.findall(r"^namespace (\S+) {", text, re.M)[:1], owner)].add(name)
    for owner, names in classes.items():
        if len(names) > SOURCES_PER_CLASS_MAX:
            yield f"{'::'.join(owner)} is defined in {len(names)} sources, more than {SOURCES_PER_CLASS_MAX}; split it"
    for folder, count in folders.items():
        if count > FILES_PER_FOLDER_MAX:
            yield f"{folder}: {count} files, more than {FILES_PER_FOLDER_MAX}; give it subfolders by subject"


def namespace_problems(sources):
    """Test files are compiled in batches too, and avoid each other's names with a namespace each."""
    for name, text in sources.items():
        own = Path(name).stem
        if re.match(r"tests/(unit/.*_test|fuzz/fuzz_\w+)\.cc", name) and not re.search(rf"namespace \S*{own} {{", text):
            yield f"{name}: put its code into a namespace whose last part is {own}"


def import_problems():
    for path in sorted((ROOT / "tests").rglob("test_*.py")):
        if "node_modules" not in path.parts and re.search(r"^\s*(from|import) test_", path.read_text("utf-8"), re.M):
            yield f"{path.relative_to(ROOT)}: imports a test file; move the shared code into a module"


def main():
    sources = read_sources()
    modules = read_modules((ROOT / "server/CMakeLists.txt").read_text(encoding="utf-8"))
    found = [problem for name, text in sources.items() for problem in text_problems(name, text)]
    found += [*arrow_problems(sources, modules), *thread_problems(sources), *name_problems(sources)]
    found += [*namespace_problems(sources), *import_problems(), *size_problems(sources)]
    print("\n".join(found) if found else f"{len(sources)} files, no problem")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
