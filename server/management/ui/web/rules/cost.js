// Names the rules that a router's index does not cover.
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { aside, linkTo } from '../parts/blocks.js';
import { ruleCode } from './syntax.js';

/**
 * @param {string} vhost
 * @param {RuleCost} cost
 * @returns {Content}
 */
export function unindexedRules(vhost, { unindexed, unindexed_count }) {
  if (unindexed_count === 0) return '';
  const hidden = unindexed_count - unindexed.length;
  /** @param {RuleTerms} terms */
  const row = ({ rule, destination, destination_type }) =>
    h('li', {}, linkTo(destination_type, { vhost, name: destination }), ' ', ruleCode(rule ?? ''));
  return h(
    'div',
    { class: 'unindexed-rules' },
    h('p', {}, t('router.unindexed', { n: unindexed_count })),
    h('ul', {}, unindexed.map(row), hidden > 0 && h('li', {}, aside(t('trial.more', { n: hidden })))),
  );
}
