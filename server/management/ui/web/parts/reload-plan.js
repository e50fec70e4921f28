// The plan of a reload, and its result on each node.
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { badge } from './blocks.js';
import { table } from './table.js';

/** @type {Record<string, [TextKey, Severity] | undefined>} */
const MARKS = {
  drop: ['file.mark.drop', 'alarm'],
  error: ['file.mark.error', 'alarm'],
  skip: ['file.mark.skip', 'warning'],
};

/** @param {PlanRow} row */
function actionCell({ action }) {
  const mark = MARKS[action];
  return [action, ' ', mark && badge(t(mark[0]), mark[1])];
}

/** @type {Column<PlanRow>[]} */
const COLUMNS = [
  { head: 'file.action', cell: actionCell },
  { head: 'file.change', cell: (it) => it.text },
];

/** @param {NodeReload[]} nodes */
export const lostMessages = (nodes) => nodes.reduce((sum, it) => sum + it.lost, 0);

/**
 * @param {NodeReload[]} nodes
 * @param {string} action
 */
export const hasAction = (nodes, action) => nodes.some(({ plan }) => plan.some((it) => it.action === action));

/**
 * Removes the figures that change while the broker works. A warning can also name the memory in use.
 * @param {PlanRow} row
 */
const withoutCounts = ({ action, text }) =>
  text.replace(action === 'warning' ? /\d[\d.,]*( messages?)?/g : /(up to )?\d+ messages?\b|drop \d+ bytes/g, '#');

/**
 * Says whether two plans make the same changes. Message counts, and which clients are connected, do not matter.
 * @param {NodeReload[]} first
 * @param {NodeReload[]} second
 */
export function isSamePlan(first, second) {
  /** @param {NodeReload[]} nodes */
  const changes = (nodes) =>
    nodes
      .map(({ node, result, plan }) => {
        const rows = plan.filter((it) => it.action !== 'revoke').map((it) => `${it.action} ${withoutCounts(it)}`);
        return JSON.stringify([node, result, rows.sort()]);
      })
      .sort()
      .join();
  return changes(first) === changes(second);
}

/**
 * @param {NodeReload} report
 * @param {boolean} isPreview
 * @returns {[TextKey, string]} the text and its tone
 */
function resultOf({ result, lost }, isPreview) {
  if (result === 'applied') return ['file.result.applied', 'done'];
  if (result === 'would_lose') return ['file.result.would_lose', 'alarm'];
  if (result === 'unreachable') return ['file.result.unreachable', 'warning'];
  if (result !== 'planned') return [isPreview ? 'file.result.invalid' : 'file.result.failed', 'alarm'];
  if (!isPreview) return ['file.result.other_refused', 'warning'];
  return lost > 0 ? ['file.result.planned_loss', 'alarm'] : ['file.result.planned', 'notice'];
}

/**
 * @param {NodeReload[]} nodes
 * @param {boolean} isPreview false for the answer to an attempt to apply the file
 */
export const planReport = (nodes, isPreview) =>
  nodes.map((it) => {
    const [text, tone] = resultOf(it, isPreview);
    return h(
      'div',
      { class: 'reload-plan' },
      h('p', { class: `note ${tone}` }, h('b', {}, it.node), ': ', t(text, { n: it.lost })),
      it.plan.length > 0 ? table(COLUMNS, it.plan) : h('p', {}, t('file.no_changes')),
    );
  });
