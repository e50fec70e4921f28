// JSON with syntax highlighting. The text is split into tokens and never reformatted from parsed values, so large
// numbers, escapes and the order of keys stay as they were sent.
import { h } from '../core/dom.js';

const TOKEN = /"(?:\\.|[^"\\])*"?|-?\d[\d.eE+-]*|true|false|null/g;
// Each token is an element. Longer texts are shown without colours, so that they do not slow the browser down.
const MAX_HIGHLIGHTED = 64_000;

/** @param {string} text */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Changes only the white space.
 * @param {string} json
 */
function indented(json) {
  let depth = 0;
  const newLine = (change = 0) => '\n' + '  '.repeat(Math.min((depth += change), 20));
  return json.replace(/"(?:\\.|[^"\\])*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    return token === ',' ? token + newLine() : token === ':' ? ': ' : token.trim();
  });
}

/**
 * Returns the text with its keys and values in colour. The JSON may be cut off.
 * @param {string} json
 * @returns {Content}
 */
export function highlightJson(json) {
  if (json.length > MAX_HIGHLIGHTED) return json;
  const colon = /\s*:/y;
  const content = [];
  let end = 0;
  for (const { 0: token, index } of json.matchAll(TOKEN)) {
    content.push(json.slice(end, index));
    colon.lastIndex = end = index + token.length;
    const kind = token[0] === '"' ? (colon.test(json) ? 'key' : 'string') : /\d/.test(token) ? 'number' : 'literal';
    content.push(h('span', { class: `json-${kind}` }, token));
  }
  return [content, json.slice(end)];
}

/**
 * A block with the text indented and highlighted if it is JSON, and otherwise unchanged.
 * @param {string} text
 */
export const jsonBlock = (text) => h('pre', { tabindex: 0 }, isJson(text) ? highlightJson(indented(text)) : text);
