// The overview: the main figures, what needs attention, and the history of the whole broker.
import { addressOf, inChosenVhost, param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live, refreshWith } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { perSecond, sayCount, t } from '../core/words.js';
import { findingList } from '../findings/list.js';
import { aside, badges, button, facts, heading, linkTo, withIcon } from '../parts/blocks.js';
import {
  chart,
  chartPath,
  chartTitle,
  depthCurve,
  rangeChooser,
  rateCurve,
  redCurve,
  trafficCurves,
} from '../parts/chart.js';
import { resourceTiles } from '../parts/resources.js';
import { sparkline } from '../parts/sparkline.js';

/** @typedef {Overview & FlowTotals} Totals */

const SPARKLINE_POINTS = 30;
const FIELDS = [
  'cluster_name,product_version,object_totals,flow,drops',
  'queue_totals.messages_unacknowledged,queue_totals.messages_unacknowledged_details',
  'message_stats.publish_details,message_stats.deliver_get_details,message_stats.ack_details',
].join();

/** @param {Page<FullFinding>} page */
function attention({ items, total_count }) {
  if (!items.length) return h('p', { class: 'note done all-well' }, withIcon('check', t('now.well')));
  const rest = total_count - items.length;
  const more = param('all')
    ? linkTo('queues', {}, t('now.more', { n: rest }))
    : button(t('now.show_more', { n: rest }), () => refreshWith({ all: true }));
  return h(
    'section',
    { class: 'attention' },
    h('header', {}, h('h2', {}, t('now.attention')), rest > 0 && more),
    findingList(items),
  );
}

/** @type {(view: string, params?: Params) => string} */
const inAllVhosts = (view, params) => addressOf(view, { in: '', ...params });

/**
 * Averages neighbours, because a tile is too narrow for a sample every five seconds.
 * @param {number[]} values
 */
function smoothed(values) {
  const size = Math.ceil(values.length / SPARKLINE_POINTS);
  return Array.from({ length: size && Math.ceil(values.length / size) }, (_, i) => {
    const group = values.slice(i * size, (i + 1) * size);
    return group.reduce((sum, it) => sum + it) / group.length;
  });
}

/**
 * A figure above its history.
 * @param {string} figure
 * @param {string} href
 * @param {Details[]} parts their histories are added up
 */
function stat(figure, href, parts, tone = 'notice') {
  const values = parts[0].chart?.values.map((_, i) => parts.reduce((sum, it) => sum + (it.chart?.values[i] ?? 0), 0));
  return [h('a', { href, class: tone }, figure), sparkline(smoothed(values ?? []), tone)];
}

/** @param {Totals} totals */
function stats({ flow, drops, queue_totals: depths, message_stats }) {
  const byReady = inAllVhosts('queues', { sort: '-messages_ready' });
  const byUnacked = inAllVhosts('queues', { sort: '-messages_unacknowledged' });
  const consumers = inAllVhosts('clients', { tab: 'consumers' });
  const published = message_stats?.publish_details ?? { rate: 0 };
  const delivered = message_stats?.deliver_get_details ?? { rate: 0 };
  const dropped = [flow.unroutable_details, drops.discarded_details, drops.dead_letters_lost_details];
  const droppedRate = dropped.reduce((sum, it) => sum + it.rate, 0);
  const inStreams = flow.in_streams > 0 && stat(sayCount(flow.in_streams), byReady, [flow.in_streams_details], 'none');
  return facts(
    [
      ['waiting', stat(sayCount(flow.backlog), byReady, [flow.backlog_details])],
      ['unacked', stat(sayCount(depths.messages_unacknowledged), byUnacked, [depths.messages_unacknowledged_details])],
      ['now.in_streams', inStreams],
      ['chart.published', stat(perSecond(published.rate), inAllVhosts('exchanges'), [published], 'done')],
      ['chart.delivered', stat(perSecond(delivered.rate), consumers, [delivered], 'done')],
      ['now.dropped', stat(perSecond(droppedRate), inAllVhosts('queues'), dropped, droppedRate > 0 ? 'alarm' : 'none')],
    ],
    'tiles stats',
  );
}

/** @param {() => string} path */
const charts = (path) =>
  h(
    'div',
    { class: 'charts' },
    chart(
      path,
      (/** @type {Totals} */ { flow, queue_totals: it }) => [
        depthCurve('waiting', flow.backlog, flow.backlog_details),
        depthCurve('unacked', it.messages_unacknowledged, it.messages_unacknowledged_details),
      ],
      '',
      chartTitle('chart.backlog', 'chart.backlog_hint'),
    ),
    chart(
      path,
      (/** @type {Totals} */ it) => trafficCurves(it.flow.enqueued_details, it),
      '',
      chartTitle('chart.traffic', 'chart.traffic_hint'),
    ),
    chart(
      path,
      (/** @type {Totals} */ it) => [
        rateCurve('chart.published', it.message_stats?.publish_details),
        redCurve('unroutable', it.flow.unroutable_details),
      ],
      '',
      chartTitle('chart.publishes', 'chart.publishes_hint'),
    ),
    chart(
      path,
      (/** @type {Totals} */ { drops }) => [
        redCurve('chart.discarded', drops.discarded_details),
        { ...rateCurve('chart.dead_letters_lost', drops.dead_letters_lost_details), colour: 'violet' },
      ],
      '',
      chartTitle('chart.drops', 'chart.drops_hint'),
    ),
  );

/** @param {Totals} totals */
function objectTiles({ object_totals: counts }) {
  /** @type {(n: number, view: string, params?: Params) => Content} */
  const counted = (n, view, params) => h('a', { href: inAllVhosts(view, params) }, sayCount(n));
  return facts(
    [
      ['queues', counted(counts.queues, 'queues')],
      ['exchanges', counted(counts.exchanges, 'exchanges')],
      ['connections', counted(counts.connections, 'clients')],
      ['channels', counted(counts.channels, 'clients', { tab: 'channels' })],
      ['consumers', counted(counts.consumers, 'clients', { tab: 'consumers' })],
    ],
    'tiles',
  );
}

export default function () {
  const overview = chartPath('overview', FIELDS);
  /** @param {Totals} totals */
  const version = ({ cluster_name: name, product_version }) =>
    aside(t(param('in') ? 'now.version_all' : 'now.version', { name, version: product_version }));
  return [
    heading(t('now'), badges(live(overview, version)), rangeChooser()),
    live(overview, stats),
    live(() => withQuery(inChosenVhost('attention'), { page: 1, page_size: param('all') ? 200 : 6 }), attention),
    charts(overview),
    live(overview, objectTiles),
    hasTag('monitoring') && resourceTiles(),
  ];
}
