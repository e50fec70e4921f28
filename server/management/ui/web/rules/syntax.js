// Shows the text of a rule in colour, and its warnings. Only the broker decides whether a rule is valid.
import { h } from '../core/dom.js';
import { icon } from '../parts/icons.js';

const TOKEN = /'(?:''|[^'])*'?|\d[\d.]*(?:e[+-]?\d+)?|(?:[\p{L}_$][\p{L}\d_$]*|"(?:""|[^"])*"?)|\s+|[<>!=&|]+|./gisu;
const KEYWORD = /^(and|or|not|in|like|escape|between|is|null|true|false|cast|as|number)$/i;

/**
 * @param {string} token
 * @param {string} before the character in front of the token
 */
function classOf(token, before) {
  if (token[0] === "'") return 'json-string';
  if (/^\d/.test(token)) return 'json-number';
  if (KEYWORD.test(token) && before !== '.') return 'json-literal';
  return /^[\p{L}_$"]/u.test(token) ? 'json-key' : '';
}

/**
 * @param {string} rule
 * @param {number} errorAt the index in `rule` of a syntax error, whose token is marked; -1 for none
 * @returns {Content}
 */
export function highlightRule(rule, errorAt = -1) {
  const tokens = [...rule.matchAll(TOKEN)].map(({ 0: token, index }) => {
    if (index <= errorAt && errorAt < index + token.length) return h('mark', {}, token);
    const look = classOf(token, rule[index - 1]);
    return look ? h('span', { class: look }, token) : token;
  });
  return [tokens, errorAt >= rule.length && h('mark', {}, ' ')];
}

/**
 * A rule for a list. A long rule is cut, and the editor shows all of it.
 * @param {string} rule
 */
export const ruleCode = (rule) =>
  h('code', { class: 'rule' }, highlightRule(rule.slice(0, 300)), rule.length > 300 && '…');

/**
 * One of the broker's warnings about a rule. Many begin with a name from the rule, which must keep its case.
 * @param {string} text
 */
export const warningLine = (text) =>
  h('p', { class: 'rule-warning warning' }, icon('warning'), h('span', {}, text.replace(/^the /, 'The ')));

/**
 * Spells a header's name, or a member's name in a path, as a rule must write it.
 * @param {string} name
 */
export const quotedName = (name) =>
  /^[a-z_]\w*$/i.test(name) && !KEYWORD.test(name) && !/^(body|size|exchange|routing_key|properties)$/i.test(name)
    ? name
    : `"${name.replaceAll('"', '""')}"`;
