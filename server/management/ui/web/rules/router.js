// The parts of an exchange's page that only a router has: its figures, its rules and its refused control messages.
import { addressOf } from '../core/address.js';
import { at } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { perSecond, sayCount, sayDuration, sayTime, t } from '../core/words.js';
import { addButton, aside, badge, button, facts, linkTo, nowrap } from '../parts/blocks.js';
import { deleteButton } from '../parts/forms.js';
import { pagedList, table } from '../parts/table.js';
import { unindexedRules } from './cost.js';
import { openRuleEditor } from './editor.js';
import { ruleCode, warningLine } from './syntax.js';

/** @param {Named} router */
export const routerPath = ({ vhost, name }) => at`routers/${vhost}/${name}`;

/** @param {Named} router */
export function routerFigures(router) {
  const controlTab = addressOf('exchange', { vhost: router.vhost, name: router.name, tab: 'control' });
  return live(routerPath(router), (/** @type {RouterReport} */ report) => [
    facts(
      [
        ['router.rules', sayCount(report.rule_count)],
        ['router.unmatched', [sayCount(report.unmatched.count), ' ', aside(perSecond(report.unmatched.rate))]],
        ['router.evaluations', report.cost.evaluations === undefined ? undefined : sayCount(report.cost.evaluations)],
        ['router.conflict', [t(`conflict.${report.conflict}`), ' ', aside(`x-conflict: ${report.conflict}`)]],
        ['router.refused', report.control_queue && h('a', { href: controlTab }, sayCount(report.refused_count))],
      ],
      'tiles router-figures',
    ),
    unindexedRules(router.vhost, report.cost),
  ]);
}

/** @param {Rule} rule */
const conditionCell = (rule) => [
  rule.rule === null
    ? [aside(t('key')), ' ', h('code', {}, rule.routing_key || t('rule.empty_key'))]
    : ruleCode(rule.rule),
  rule.warnings.map(warningLine),
];

/** @param {Rule} rule */
function originCell({ origin, subscriber }) {
  if (origin === 'client') return aside(t('origin.client'));
  return [badge(t(`origin.${origin}`), 'notice'), subscriber && [' ', h('small', { class: 'rule-sender' }, t('origin.sender', { subscriber }))]];
}

/**
 * Says why the rule can only be copied.
 * @param {Rule} rule
 */
function whyNotEditable({ origin, exclusive }) {
  if (origin !== 'client') return t(`rule.fixed_${origin}`);
  return t(exclusive ? 'rule.fixed_exclusive' : 'rule.fixed_permission');
}

/**
 * @param {Exchange} router
 * @param {RouterReport} report
 */
export function ruleList(router, report) {
  const path = `${routerPath(router)}/rules`;
  /** @type {RuleEditorPlan} */
  const plan = { vhost: router.vhost, router: router.name, sample: {} };

  /** @param {Rule} rule */
  function actionsCell(rule) {
    const { id, actions, misplaced_rule } = rule;
    const start = { ...rule, rule: misplaced_rule ?? rule.rule };
    const note = misplaced_rule && t('rule.misplaced');
    const question = () => t('rule.delete_question', { name: rule.destination, rule: rule.rule ?? rule.routing_key });
    return h(
      'div',
      { class: 'bar rule-actions' },
      actions.includes('edit')
        ? button(t('edit'), () => openRuleEditor({ ...plan, start, note, replaces: id }))
        : router.may_read && button(t('rule.copy'), () => openRuleEditor({ ...plan, start, note: whyNotEditable(rule) })),
      actions.includes('delete') && deleteButton('delete', `${path}/${encodeURIComponent(id)}`, question),
    );
  }

  /** @type {Column<Rule>[]} */
  const columns = [
    { head: 'rule', sort: 'rule', cell: conditionCell },
    {
      head: 'rule.destination',
      sort: 'destination',
      cell: (it) => [
        linkTo(it.destination_type, { vhost: router.vhost, name: it.destination }),
        it.destination_type === 'exchange' && [' ', badge(t('exchange'))],
      ],
    },
    { head: 'rule.priority', sort: 'priority', number: true, cell: (it) => it.priority },
    { head: 'rule.rate', sort: 'matches.rate', number: true, cell: (it) => perSecond(it.matches.rate) },
    { head: 'rule.count', sort: 'matches.count', number: true, cell: (it) => sayCount(it.matches.count) },
    {
      head: 'rule.expires',
      sort: 'expires_in_ms',
      number: true,
      cell: ({ expires_in_ms: ms }) =>
        ms === undefined ? aside(t('rule.never')) : t('rule.expires_in', { time: sayDuration(ms) }),
    },
    { head: 'rule.origin', sort: 'origin', cell: originCell },
    { head: 'actions', cell: actionsCell },
  ];
  return h(
    'div',
    { class: 'rule-list' },
    pagedList({
      path: () => path,
      columns,
      order: ['first', 'share'].includes(report.conflict) ? '-priority' : '',
      empty: 'router.no_rules',
      controls: router.may_read && addButton('rule.add', () => openRuleEditor(plan)),
    }),
  );
}

/** @param {string} error */
const asSentence = (error) =>
  error.replace(/^[A-Z_]+ - /, '').replace(/^[a-z]+ /, (it) => it[0].toUpperCase() + it.slice(1));

/** @type {Column<RefusedMessage>[]} */
const REFUSED_COLUMNS = [
  { head: 'time', cell: (it) => nowrap(sayTime(it.timestamp_ms)) },
  { head: 'refused.sender', cell: (it) => it.user ?? aside(t('refused.unverified')) },
  { head: 'reason', cell: (it) => [h('div', {}, badge(it.reason, 'warning')), asSentence(it.error)] },
  { head: 'refused.message', cell: (it) => h('code', {}, it.body) },
];

/** @param {Named} router */
export const refusedList = (router) =>
  live(routerPath(router), (/** @type {RouterReport} */ { control_queue: name, refused }) => [
    name && h('p', {}, t('refused.about'), ' ', linkTo('queue', { vhost: router.vhost, name }), '.'),
    refused ? table(REFUSED_COLUMNS, refused, 'refused.none') : h('p', { class: 'empty' }, t('refused.hidden')),
  ]);
