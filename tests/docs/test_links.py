"""Links between the pages lead somewhere, and the README leads to every page of the manual."""
import re
from urllib.parse import unquote

import pytest
from markdown_pages import ROOT, all_pages, anchors, links, manual_pages, name_of, read


def broken_links(page):
    broken = []
    for link in links(read(page)):
        if re.match(r"[a-z]+:", link):
            continue
        path, _, anchor = unquote(link).partition("#")
        target = page.parent / path if path else page
        if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(read(target))):
            broken.append(link)
    return broken


@pytest.mark.parametrize("page", all_pages(), ids=name_of)
def test_links_images_and_anchors_resolve(page):
    assert broken_links(page) == []


def test_the_check_finds_broken_links(tmp_path):
    (tmp_path / "other.md").write_text("# A `key_name`, twice\n## A key_name twice\n```sh\n# comment\n```\n")
    page = tmp_path / "page.md"
    page.write_text("# Top\n[a](other.md#a-key_name-twice) [b](other.md#a-key_name-twice-1) [c](#top) `[d](code.md)`\n"
                    "[e](https://example.org/x) [`f`](gone.md) ![g](gone.png) [h](other.md#comment) [i](#bottom)\n")
    assert broken_links(page) == ["gone.md", "gone.png", "other.md#comment", "#bottom"]


def test_the_readme_leads_to_a_list_of_every_page():
    assert "docs/README.md" in links(read("README.md"))
    listed = {ROOT / "docs" / link for link in ("README.md", *links(read("docs/README.md")))}
    assert len(manual_pages()) > 10
    assert [name_of(page) for page in manual_pages() if page not in listed] == []


def test_sources_and_scripts_name_only_pages_that_exist():
    """Error texts, comments and sample configurations send the reader to pages too."""
    named = {}
    for folder in ("config", "docker", "exchange", "protocol", "queue", "server"):
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in (".cc", ".h", ".js", ".py", ".sh", ".yaml", ".1", ".service"):
                named |= dict.fromkeys(re.findall(r"\bdocs/[\w-]+\.md\b", read(path)), name_of(path))
    assert named
    assert {page: source for page, source in named.items() if not (ROOT / page).exists()} == {}
