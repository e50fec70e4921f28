// Turns a page of docs/ into elements. It knows the Markdown that the manual uses: headings, paragraphs, lists,
// tables, fenced and indented code, links, bold and italics. Everything else, including HTML, stays text.
import { h } from '../core/dom.js';
import { highlightJson } from '../parts/json.js';

const INLINE =
  /(`+)(?<code>.+?)\1(?!`)|\\(?<escaped>[^\w\s])|(?<image>!)?\[(?<label>(?:`[^`]*`|[^\]`])+)\]\((?<target>[^)\s]+)\)|<(?<url>https?:[^>\s]+)>|\*\*(?<bold>.+?)\*\*|(?<![\w*])\*(?<italic>\w[^*]*)\*(?!\w)/g;
const LIST_MARKER = /^(?:[-*]|\d+\.) +/;

/** @typedef {(target: string) => string | undefined} Resolve gives the address for a link; nothing makes it text */

/**
 * @param {string} text
 * @param {Resolve} resolve
 * @returns {Content}
 */
function inline(text, resolve) {
  const content = [];
  let end = 0;
  for (const match of text.matchAll(INLINE)) {
    const { code, escaped, image, label, target, url, bold, italic } = match.groups ?? {};
    content.push(text.slice(end, match.index));
    end = match.index + match[0].length;
    if (code) content.push(h('code', {}, code));
    else if (bold) content.push(h('b', {}, inline(bold, resolve)));
    else if (italic) content.push(h('em', {}, inline(italic, resolve)));
    else if (!label) content.push(escaped ?? url);
    // The pictures are not embedded in the broker.
    else if (!image) content.push(h(resolve(target) ? 'a' : 'span', { href: resolve(target) }, inline(label, resolve)));
  }
  return [content, text.slice(end)];
}

/**
 * The anchor of a heading, as GitHub makes it, because the links in docs/ rely on that.
 * @param {string} title
 */
const anchorOf = (title) =>
  title
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/**
 * @param {string[]} lines the header, the separator and the rows
 * @param {Resolve} resolve
 */
function tableOf([header, , ...rows], resolve) {
  /** @type {(line: string, tag: 'th' | 'td') => Content} */
  const row = (line, tag) =>
    h(
      'tr',
      {},
      line
        .split(/(?<!\\)\|/)
        .slice(1, -1)
        .map((cell) => h(tag, {}, inline(cell.trim().replaceAll('\\|', '|'), resolve))),
    );
  const body = rows.map((line) => row(line, 'td'));
  return h(
    'div',
    { class: 'table', tabindex: 0 },
    h('table', {}, h('thead', {}, row(header, 'th')), h('tbody', {}, body)),
  );
}

/**
 * Removes the first lines while they pass the test, and returns them.
 * @param {string[]} lines
 * @param {(line: string) => unknown} test
 */
function takeWhile(lines, test) {
  const end = lines.findIndex((line) => !test(line));
  return lines.splice(0, end < 0 ? lines.length : end);
}

/**
 * Removes a list from the start of the lines.
 * @param {string[]} lines
 * @param {Resolve} resolve
 */
function takeList(lines, resolve) {
  const start = parseInt(lines[0]);
  const items = [];
  for (let marker; (marker = lines[0]?.match(LIST_MARKER)?.[0]);) {
    const first = String(lines.shift()).slice(marker.length);
    const indent = new RegExp(`^ {1,${marker.length}}`);
    const rest = takeWhile(lines, (line) => /^( |$)/.test(line)).map((line) => line.replace(indent, ''));
    items.push(h('li', {}, blocks([first, ...rest], resolve)));
  }
  return Number.isNaN(start) ? h('ul', {}, items) : h('ol', { start }, items);
}

/**
 * Removes one block from the start of the lines.
 * @param {string[]} lines
 * @param {Resolve} resolve
 * @returns {Content}
 */
function takeBlock(lines, resolve) {
  if (lines[0].startsWith('|'))
    return tableOf(
      takeWhile(lines, (line) => line.startsWith('|')),
      resolve,
    );
  if (LIST_MARKER.test(lines[0])) return takeList(lines, resolve);
  if (/^ {4}/.test(lines[0])) {
    const code = takeWhile(lines, (line) => /^( {4}|$)/.test(line)).map((line) => line.slice(4));
    return h('pre', { tabindex: 0 }, code.join('\n').trimEnd());
  }
  const first = String(lines.shift());
  if (!first.trim() || first.startsWith('<!--')) return '';
  if (first.startsWith('```')) {
    const code = takeWhile(lines, (line) => !line.startsWith('```')).join('\n');
    lines.shift();
    return h('pre', { tabindex: 0 }, first.startsWith('```json') ? highlightJson(code) : code);
  }
  const [, level, title] = first.match(/^(#{1,4}) (.*)/) ?? [];
  if (level) {
    const tag = /** @type {const} */ (['h1', 'h2', 'h3', 'h4'])[level.length - 1];
    return h(tag, { tabindex: -1, 'data-anchor': anchorOf(title) }, inline(title, resolve));
  }
  const rest = takeWhile(lines, (line) => line.trim() && !/^(```|#+ |\||[-*] |1\. )/.test(line));
  return h('p', {}, inline([first, ...rest].join(' '), resolve));
}

/**
 * @param {string[]} lines are used up
 * @param {Resolve} resolve
 * @returns {Content}
 */
function blocks(lines, resolve) {
  /** @type {Content[]} */
  const content = [];
  while (lines.length) content.push(takeBlock(lines, resolve));
  return content;
}

/**
 * Each heading has its anchor in the attribute data-anchor.
 * @param {string} markdown
 * @param {Resolve} resolve
 */
export const renderMarkdown = (markdown, resolve) => blocks(markdown.split('\n'), resolve);
