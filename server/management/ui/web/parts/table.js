// Tables. The broker filters, sorts and cuts the long ones.
import { param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live, refreshWith } from '../core/live.js';
import { perSecond, sayCount, t } from '../core/words.js';
import { bar, button, filterInput, folded } from './blocks.js';
import { withTrend } from './sparkline.js';

const PAGE_SIZE = 50;
const TREND_SECONDS = 60;

/** @param {Column<never>} column */
const classOf = (column) => [column.number && 'number', !column.phone && 'wide'].filter(Boolean).join(' ');

/**
 * @template Row
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 * @param {TextKey} empty
 * @param {(column: Column<Row>) => [Attributes, Content]} headOf
 */
export function table(columns, rows, empty = 'none', headOf = (column) => [{}, t(column.head)]) {
  if (!rows.length) return h('p', { class: 'empty' }, t(empty));
  const heads = columns.map((column) => {
    const [attributes, content] = headOf(column);
    return h('th', { scope: 'col', class: classOf(column), ...attributes }, content);
  });
  const lines = rows.map((row) =>
    h(
      'tr',
      {},
      columns.map((column, i) =>
        h(
          i ? 'td' : 'th',
          { scope: !i && 'row', class: classOf(column), 'data-head': t(column.head) },
          column.cell(row),
        ),
      ),
    ),
  );
  // On a phone a table either keeps its main columns, or each row becomes a card.
  return h(
    'div',
    { class: `table ${columns.some((it) => it.phone) ? 'narrows' : 'stacks'}` },
    h('table', {}, h('thead', {}, h('tr', {}, heads)), h('tbody', {}, lines)),
  );
}

/**
 * @template Row
 * @param {ListPlan<Row>} plan
 */
export function pagedList(plan) {
  const change = (/** @type {string} */ name, /** @type {string|number} */ value) =>
    refreshWith({ page: '', [name]: value });
  const order = () => param('sort') || plan.order || '';
  const toggled = () => param('columns').split(',').filter(Boolean);
  const shown = () => plan.columns.filter((it) => Boolean(it.optional) === toggled().includes(it.head));
  const path = () =>
    withQuery(plan.path(), {
      explain: true,
      paged: true,
      page: param('page') || 1,
      page_size: PAGE_SIZE,
      name: param('filter'),
      use_regex: param('regex'),
      sort: order().replace(/^-/, ''),
      sort_reverse: order().startsWith('-'),
      columns: plan.fields && [plan.fields, ...shown().flatMap((it) => it.fields ?? it.sort ?? [])].join(),
      chart: shown().some((it) => it.trend) && TREND_SECONDS,
    });

  /** @type {(column: Column<Row>) => [Attributes, Content]} */
  const headOf = ({ head, sort, number }) => {
    if (!sort) return [{}, t(head)];
    const [first, second] = number ? [`-${sort}`, sort] : [sort, `-${sort}`];
    const sorted = order() === sort ? 'ascending' : order() === `-${sort}` && 'descending';
    return [
      { 'aria-sort': sorted },
      button(t(head), () => change('sort', order() === first ? second : order() === second ? '' : first)),
    ];
  };

  const toggle = (/** @type {string} */ name) =>
    change('columns', (toggled().includes(name) ? toggled().filter((it) => it !== name) : [...toggled(), name]).join());
  const options = folded(
    'list.options',
    bar(
      tickBox('list.regex', Boolean(param('regex')), () => change('regex', param('regex') ? '' : 'true')),
      plan.columns.slice(1).map((it) => tickBox(it.head, shown().includes(it), () => toggle(it.head))),
    ),
  );
  return [
    h(
      'div',
      { class: 'bar list-controls' },
      filterInput('list.filter', 'filter', { page: '' }),
      plan.controls,
      options,
    ),
    live(path, (/** @type {Page<Row>} */ page) => [
      table(shown(), page.items, page.total_count || param('only') ? 'list.no_match' : plan.empty, headOf),
      pageTurner(page, (n) => change('page', n)),
    ]),
  ];
}

/**
 * @param {TextKey} label
 * @param {boolean} checked
 * @param {() => unknown} onchange
 */
const tickBox = (label, checked, onchange) =>
  h('label', {}, h('input', { type: 'checkbox', checked, onchange }), t(label));

/**
 * @param {Page<unknown>} list
 * @param {(page: number) => unknown} turnTo
 */
function pageTurner({ page, page_count, filtered_count }, turnTo) {
  return (
    (page_count > 1 || page > 1) &&
    bar(
      button(t('list.previous'), () => turnTo(Math.min(page - 1, page_count)), { disabled: page === 1 }),
      t('list.place', { page, page_count, n: filtered_count }),
      button(t('list.next'), () => turnTo(page + 1), { disabled: page >= page_count }),
    )
  );
}

/**
 * @param {TextKey} head
 * @param {string} name of a count in message_stats
 * @returns {Column<Counted>}
 */
export const rateColumn = (head, name, optional = false) => ({
  head,
  number: true,
  optional,
  sort: `message_stats.${name}_details.rate`,
  cell: (it) => perSecond(it.message_stats?.[`${name}_details`]?.rate),
});

/**
 * A rate with a sparkline.
 * @param {TextKey} head
 * @param {string} name of a count in message_stats
 * @returns {Column<Counted>}
 */
export const rateTrendColumn = (head, name) => ({
  ...rateColumn(head, name),
  trend: true,
  fields: `message_stats.${name}_details`,
  cell({ message_stats: stats }) {
    const details = stats?.[`${name}_details`];
    return withTrend(perSecond(details?.rate), details, 'done');
  },
});

/** @type {Column<Depths & {severity?: string}>} */
export const READY_COLUMN = {
  head: 'waiting',
  number: true,
  phone: true,
  trend: true,
  sort: 'messages_ready',
  fields: 'messages_ready,messages_ready_details',
  cell: (it) =>
    withTrend(sayCount(it.messages_ready), it.messages_ready_details, it.severity === 'none' ? undefined : it.severity),
};

/**
 * @template {string} Name
 * @param {TextKey} head
 * @param {Name} name
 * @param {(n?: number) => string} say
 * @returns {Column<Partial<Record<Name, number>>>}
 */
export const numberColumn = (head, name, say = sayCount, optional = false) => ({
  head,
  number: true,
  optional,
  sort: name,
  cell: (it) => say(it[name]),
});

/**
 * @template {string} Name
 * @param {TextKey} head
 * @param {Name} name
 * @returns {Column<Partial<Record<Name, string>>>}
 */
export const textColumn = (head, name, optional = false) => ({ head, optional, sort: name, cell: (it) => it[name] });
