// What needs attention, worst first; below it the totals.
import { addressOf, inChosenVhost, param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live, refreshWith } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { sayCount, t } from '../core/words.js';
import { aside, badge, bar, button, facts, heading, linkTo, section, vhostNote } from '../parts/blocks.js';
import { FLOW_FIELDS, chart, chartPath, flowCurves, rangeChooser } from '../parts/chart.js';
import { resourceTiles } from '../parts/resources.js';

/** @param {Finding} it */
function subjectOf(it) {
  if (it.kind === 'shovel') return linkTo('shovels', {}, it.name);
  if (it.trouble === 'flapping' && hasTag('administrator'))
    return h('a', { href: addressOf('node', { tab: 'log', filter: 'connection' }) }, it.name);
  if (it.kind === 'client')
    return h(
      'a',
      { href: addressOf('clients', { sort: it.trouble === 'blocked' ? 'state' : '-connected_at' }) },
      t('clients'),
    );
  return it.kind === 'node' && !hasTag('monitoring') ? it.name : linkTo(it.kind, it);
}

/** @param {Page<Finding>} page */
function findingList({ items, total_count }) {
  if (!items.length) return h('p', { class: 'note done' }, t('now.well'));
  const rest = total_count - items.length;
  return [
    h(
      'ul',
      { class: 'findings' },
      items.map((it) =>
        h(
          'li',
          { class: `note ${it.severity}` },
          bar(subjectOf(it), badge(t(`severity.${it.severity}`), it.severity), vhostNote(it)),
          it.text,
        ),
      ),
    ),
    rest > 0 &&
      bar(
        t('now.more', { n: rest }),
        param('all') ? linkTo('queues', {}, t('queues')) : button(t('now.show_more'), () => refreshWith({ all: true })),
      ),
  ];
}

/** @param {Overview} overview */
function totalTiles({ queue_totals, object_totals }) {
  /** @type {(n: number, view: string, params?: Params) => Content} */
  const counted = (n, view, params) => h('a', { href: addressOf(view, { in: '', ...params }) }, sayCount(n));
  return facts(
    [
      ['waiting', counted(queue_totals.messages_ready, 'queues', { sort: '-messages_ready' })],
      ['unacked', counted(queue_totals.messages_unacknowledged, 'queues', { sort: '-messages_unacknowledged' })],
      ['queues', counted(object_totals.queues, 'queues')],
      ['exchanges', counted(object_totals.exchanges, 'exchanges')],
      ['clients', counted(object_totals.connections, 'clients')],
      ['channels', counted(object_totals.channels, 'clients', { tab: 'channels' })],
      ['consumers', counted(object_totals.consumers, 'clients', { tab: 'consumers' })],
    ],
    'tiles',
  );
}

export default function () {
  const depths = ['ready', 'ready_details', 'unacknowledged'].map((name) => `queue_totals.messages_${name}`);
  const overview = chartPath('overview', `cluster_name,product_version,object_totals,${depths},${FLOW_FIELDS}`);
  return [
    heading(
      t('now'),
      live(overview, (/** @type {Overview} */ it) =>
        aside(t('now.version', { name: it.cluster_name, version: it.product_version })),
      ),
    ),
    live(() => withQuery(inChosenVhost('attention'), { page: 1, page_size: param('all') ? 200 : 6 }), findingList),
    section(
      'now.totals',
      live(overview, totalTiles),
      chart(overview, (/** @type {Overview} */ it) => flowCurves(it.queue_totals, it), rangeChooser()),
      hasTag('monitoring') && resourceTiles(),
    ),
  ];
}
