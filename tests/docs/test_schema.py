"""The schema of --config-schema has every key, accepts every example, and finds mistakes."""
import json
import subprocess

import pytest
import yaml
from daemon import binary
from jsonschema import Draft7Validator
from markdown_pages import ROOT, blocks, manual_pages, name_of, read


@pytest.fixture(scope="module")
def schema():
    return json.loads(subprocess.check_output([binary(), "--config-schema"], timeout=60))


def properties_in(node):
    if isinstance(node, dict):
        yield from node.get("properties", {}).items()
        node = list(node.values())
    for child in node if isinstance(node, list) else []:
        yield from properties_in(child)


def examples(top_keys):
    """Each YAML document of the manual and the repository that has a key of the configuration."""
    texts = {f"{name_of(page)}:{block.line}": block.text for page in (ROOT / "README.md", *manual_pages())
             for block in blocks(read(page)) if block.kind.startswith("yaml") and "# typo.yaml" not in block.text
             and "# values.yaml" not in block.text}
    texts |= {name_of(path): read(path) for folder in ("config", "docker", "exchange", "server/packaging")
              for path in (ROOT / folder).rglob("*.yaml")
              if not any((parent / "Chart.yaml").exists() for parent in path.parents)}
    for name, text in texts.items():
        for document in yaml.safe_load_all(text):
            if isinstance(document, dict) and document.get("kind") == "ConfigMap":
                document = yaml.safe_load(document["data"].get("leveret.yaml", ""))
            if isinstance(document, dict) and document.keys() & top_keys:
                yield name, document


def test_the_schema_describes_every_key_of_the_loader(schema):
    Draft7Validator.check_schema(schema)
    found = list(properties_in(schema))
    assert len(dict(found)) >= 200
    assert {name for name, details in found if not details["description"]} == set()


def test_every_example_matches_the_schema(schema):
    found = list(examples(schema["properties"].keys()))
    assert len(found) >= 25
    validator = Draft7Validator(schema)
    assert [(name, error.message) for name, document in found for error in validator.iter_errors(document)] == []


@pytest.mark.parametrize(("text", "is_valid"), [
    ("queues: {jobs: {autoDelete: 'Yes'}, mail: }", True),
    ("{queues: jobs, listeners: 5672, metrics: off, x-template: [1]}", True),
    ("limits: {heartbeat: off, frame_max: 1 MiB, connection_max: unlimited, channel_max: '${UNSET:-9}'}", True),
    ("exchanges: {name: e, type: Topic}", True),
    ("polices: []", False),
    ("queues: [{name: jobs, durabel: true}]", False),
    ("queues: [{name: jobs, durable: maybe}]", False),
    ("queues: [{durable: true}]", False),
    ("exchanges: {e: {type: topik}}", False),
    ("limits: {heartbeat: soon}", False),
    ("bindings: [{source: amq.topic}]", False),
    ("policies: [{name: p, pattern: a, definition: {max-lenght: 1}}]", False),
])
def test_the_schema_and_the_loader_agree(schema, tmp_path, text, is_valid):
    (tmp_path / "leveret.yaml").write_text(text)
    check = subprocess.run([binary(), "--config", tmp_path / "leveret.yaml", "--check-config"], timeout=60, check=False)
    assert (Draft7Validator(schema).is_valid(yaml.safe_load(text)), check.returncode == 0) == (is_valid, is_valid)
