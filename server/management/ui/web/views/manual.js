// The manual. The build embeds the pages of docs/ under manual/, and lists them in manual/pages.txt.
import { addressOf, param } from '../core/address.js';
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { renderMarkdown } from '../manual/markdown.js';

/** @param {string} file */
async function load(file) {
  const response = await fetch(`manual/${file}`).catch(() => undefined);
  if (!response?.ok) throw new Error(t('error.no_answer'));
  return response.text();
}

/** Returns the name and the title of each page, sorted by title. */
const listPages = async () =>
  [...(await load('pages.txt')).matchAll(/^(\S+) # (.*)$/gm)]
    .map(([, name, title]) => ({ name, title }))
    .sort((a, b) => a.title.localeCompare(b.title));

export default async function () {
  const name = param('name') || 'getting-started';
  const pages = await listPages();
  const exists = (/** @type {string} */ page) => pages.some((it) => it.name === page);
  if (!exists(name)) throw new Error(t('manual.missing', { name }));
  /** @param {string} target Links to source files and to other hosts become plain text. */
  const resolve = (target) => {
    const [file, section] = target.split('#');
    const page = file ? file.replace(/\.md$/, '') : name;
    return exists(page) ? addressOf('manual', { name: page, section }) : undefined;
  };
  const article = h('article', { class: 'panel' }, renderMarkdown(await load(`${name}.md`), resolve));
  const headings = [...article.querySelectorAll('h2, h3, h4')].filter((it) => it instanceof HTMLElement);
  headings.find((it) => it.dataset.anchor === param('section'))?.setAttribute('data-start', '');
  const sections = headings
    .filter((it) => it.tagName === 'H2')
    .map((it) => h('li', {}, h('a', { href: resolve(`#${it.dataset.anchor}`) }, it.textContent)));
  const links = pages.map((it) =>
    h(
      'li',
      {},
      h('a', { href: resolve(it.name), 'aria-current': it.name === name && 'true' }, it.title),
      it.name === name && sections.length > 0 && h('ul', {}, sections),
    ),
  );
  return h('div', { class: 'manual' }, article, h('nav', { 'aria-label': t('manual.pages') }, h('ul', {}, links)));
}
