// The process: its resources, ports, configuration and log.
import { request } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { bytesPerSecond, sayBytes, sayDuration, sayTime, sayValue, spellDuration, t } from '../core/words.js';
import { badge, bar, button, facts, heading, nowrap, pairs, panel, section, tabs } from '../parts/blocks.js';
import { chart, chartPath, rangeChooser, rateCurve } from '../parts/chart.js';
import { clusterNodes } from '../parts/cluster.js';
import { textField } from '../parts/fields.js';
import { formDialog } from '../parts/forms.js';
import { gatherCounts } from '../parts/gathers.js';
import { resourceTiles } from '../parts/resources.js';
import { numberColumn, pagedList, table, textColumn } from '../parts/table.js';

/**
 * @param {BrokerNode} node
 * @returns {Curve}
 */
function syncTime({ io_sync_count_details: syncs, io_sync_microseconds_details: spent }) {
  const mean = (microseconds = 0, n = 0) => (n ? microseconds / n : 0);
  return {
    label: 'node.sync_time',
    say: (us = 0) => (us < 1000 ? t('unit.us', { n: Math.round(us) }) : sayDuration(us / 1000)),
    now: mean(spent.rate, syncs.rate),
    past: spent.chart && {
      ...spent.chart,
      values: spent.chart.values.map((us, i) => mean(us, syncs.chart?.values[i])),
    },
  };
}

/** @type {((node: BrokerNode) => Curve[])[]} */
const CHARTS = [
  (it) => [{ label: 'memory', say: sayBytes, now: it.mem_used, past: it.mem_used_details.chart }],
  (it) => [
    { label: 'node.disk_free', say: sayBytes, now: it.disk_free, past: it.disk_free_details.chart },
    rateCurve('node.written', it.io_write_bytes_details, bytesPerSecond),
  ],
  (it) => [syncTime(it), rateCurve('node.syncs', it.io_sync_count_details)],
  (it) => [
    rateCurve('node.new_connections', it.connection_created_details),
    rateCurve('channels', it.channel_created_details),
    rateCurve('queues', it.queue_created_details),
  ],
];

function resources() {
  const figures =
    'mem_used disk_free io_write_bytes io_sync_count io_sync_microseconds connection_created channel_created queue_created';
  const path = chartPath('nodes', figures.replace(/(\w+) ?/g, '$1,$1_details,'));
  return [
    resourceTiles(),
    bar(rangeChooser()),
    h(
      'div',
      { class: 'halves' },
      CHARTS.map((curves) => chart(path, (/** @type {BrokerNode[]} */ [node]) => curves(node))),
    ),
  ];
}

/** @param {string} current */
function renameCluster(current) {
  const name = textField('name', { value: current, required: true, maxlength: 255 });
  formDialog(t('node.cluster'), name.node, t('save'), () =>
    request('PUT', 'cluster-name', { name: name.value }).then(() => t('saved')),
  );
}

const about = () => [
  live('nodes?memory=true', (/** @type {BrokerNode[]} */ [it]) =>
    facts([
      ['name', it.name],
      ['node.uptime', sayDuration(it.uptime)],
      ['node.pid', it.os_pid],
      ['node.cores', it.processors],
      ['node.message_memory', sayBytes(it.memory.binary)],
      ['node.client_memory', sayBytes(it.memory.connection_other + it.memory.connection_channels)],
      ['node.definition_memory', sayBytes(it.memory.queue_procs + it.memory.mnesia)],
      ['node.other_memory', sayBytes(it.memory.other_system)],
      ['node.data', it.db_dir],
      ['node.configuration', it.config_files.join()],
      ['node.log', it.log_files.join()],
      ['node.plugins', it.enabled_plugins.join(', ')],
    ]),
  ),
  live('feature-flags?columns=name', (/** @type {{name: string}[]} */ flags) =>
    facts([['node.flags', flags.map((it) => it.name).join(', ')]]),
  ),
  live('overview?columns=listeners,cluster_name,product_version', (/** @type {Overview} */ it) => [
    facts([
      ['node.version', it.product_version],
      [
        'node.cluster',
        [it.cluster_name, ' ', hasTag('administrator') && button(t('edit'), () => renameCluster(it.cluster_name))],
      ],
    ]),
    section(
      'node.ports',
      table(
        [
          textColumn('node.protocol', 'protocol'),
          textColumn('address', 'ip_address'),
          numberColumn('node.port', 'port', String),
        ],
        it.listeners,
      ),
    ),
  ]),
  h('p', {}, h('a', { href: 'dygraph-licence.txt' }, t('node.licence'))),
];

const BYTE_KEYS = /(bytes|_size|memory|watermark|buffer|budget|max_body|frame_max|disk_free_limit)$/;

/**
 * Sizes and durations get a unit. The key says which they are.
 * @param {string} key
 * @param {unknown} value
 */
function sayConfigured(key, value) {
  if (value === null || value === '') return t('unset');
  if (typeof value === 'string' && /^[1-9]\d*ms$/.test(value)) return spellDuration(parseInt(value));
  if (typeof value !== 'number' || value <= 0) return sayValue(value);
  return BYTE_KEYS.test(key) && value >= 1000
    ? `${sayBytes(value)} (${t('spelled.bytes', { n: value })})`
    : String(value);
}

/**
 * @param {Table} settings
 * @returns {[string, string][]}
 */
const flattened = (settings, prefix = '') =>
  Object.entries(settings).flatMap(([key, value]) =>
    value?.constructor === Object
      ? flattened(/** @type {Table} */ (value), `${prefix}${key}.`)
      : [[prefix + key, sayConfigured(prefix + key, value)]],
  );

/** @type {Column<{time: number, level: string, area: string, text: string}>[]} */
const LOG_COLUMNS = [
  { head: 'time', sort: 'time', cell: (it) => nowrap(sayTime(it.time)) },
  {
    head: 'log.level',
    cell: ({ level }) => badge(level, { warning: 'warning', error: 'alarm', critical: 'alarm' }[level]),
  },
  { head: 'log.area', cell: (it) => badge(it.area) },
  { head: 'log.text', cell: (it) => it.text },
];

/** @param {{endpoints: {method: string, path: string, tag: string}[]}} list */
const endpointTable = ({ endpoints }) =>
  table(
    [
      { head: 'api.request', cell: (it) => h('code', {}, `${it.method} /api/${it.path}`) },
      textColumn('api.tag', 'tag'),
    ],
    endpoints,
  );

export default () => [
  heading(t('node')),
  tabs([
    ['resources', 'node.resources', resources],
    ['about', 'node.about', () => panel(h('div', { class: 'long-values' }, about()))],
    ['cluster', 'cluster', clusterNodes],
    ['gathers', 'gathers', gatherCounts],
    hasTag('administrator') && [
      'configuration',
      'node.configuration',
      () => live('configuration', (/** @type {Table} */ it) => panel(pairs(flattened(it), 'facts long-names'))),
    ],
    hasTag('administrator') && ['log', 'node.log', () => pagedList({ path: () => 'log', columns: LOG_COLUMNS })],
    ['api', 'node.api', () => live('/', endpointTable)],
  ]),
];
