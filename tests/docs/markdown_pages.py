"""Reads as much Markdown as the tests of the manual need: code blocks, headings, links and tables."""
import os
import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^(?P<indent> *)```(?P<kind>[^\n`]*)\n(?P<text>.*?)^ *```$", re.M | re.S)
HEADING = re.compile(r"^#{1,6} +(.+)$", re.M)


@dataclass
class Block:
    """A fenced code block. `kind` is the text behind the opening fence, such as "yaml excerpt"."""
    kind: str
    text: str
    line: int


def name_of(page):
    return str(page.relative_to(ROOT))


def manual_pages():
    return sorted((ROOT / "docs").glob("*.md"))


def all_pages():
    """Every Markdown file of the project. An unpacked archive has no Git, so this walks the folders."""
    pages = []
    for folder, subfolders, files in os.walk(ROOT):
        subfolders[:] = [name for name in subfolders
                         if name not in ("build", "node_modules", "target") and not name.startswith(".")]
        pages += [Path(folder, name) for name in files if name.endswith(".md")]
    return sorted(pages)


def read(page):
    return (ROOT / page).read_text(encoding="utf-8")


def blocks(text):
    return [Block(match["kind"].strip(), re.sub(f"(?m)^{match['indent']}", "", match["text"]),
                  text.count("\n", 0, match.start()) + 1) for match in FENCE.finditer(text)]


def prose(text):
    return FENCE.sub("", text)


def anchors(text):
    """The anchors that GitHub gives the headings."""
    seen = Counter()
    result = set()
    for heading in HEADING.findall(prose(text)):
        plain = re.sub(r"\[([^]]*)]\([^)]*\)", r"\1", heading)
        anchor = re.sub(r"[^\w -]", "", plain.strip().lower()).replace(" ", "-")
        result.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return result


def links(text):
    """The targets of links and images, in Markdown or HTML."""
    text = re.sub(r"`[^`\n]*`", "", prose(text))
    return [*re.findall(r"]\(([^)\s]+)[^)]*\)", text), *re.findall(r"(?m)^\[[^]]+]: +(\S+)", text),
            *re.findall(r"<(?:img|a) [^>]*?(?:src|href)=\"([^\"]+)\"", text)]


def sections(text):
    """The text below each heading, up to the next heading of any level."""
    return HEADING.split(prose(text))[2::2]


def code_spans(text):
    return re.findall(r"`([^`\n]+)`", prose(text))


def row_names(text):
    """The code spans in the first column of all tables: the names that have a row of their own."""
    return {name for cell in re.findall(r"(?m)^\|([^|\n]*)\|", prose(text)) for name in code_spans(cell)}
