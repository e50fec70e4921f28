// The nodes of the cluster, and the warm standbys.
import { request } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { sayBytes, sayDuration, t } from '../core/words.js';
import { badge, button, facts } from './blocks.js';
import { formDialog } from './forms.js';
import { table, textColumn } from './table.js';

/** @param {ClusterNode} node */
function lag(node) {
  if (!node.reachable) return badge(t('cluster.silent'), 'warning');
  if (node.fetches_files) return badge(t('cluster.fetches'));
  const behind = node.bytes_behind ? `${sayBytes(node.bytes_behind)}, ${sayDuration(node.ms_behind)}` : '';
  if (node.is_current === false) return [badge(t('cluster.not_current'), 'warning'), ' ', behind];
  return behind || t('cluster.current');
}

/** @param {ClusterNode} node */
const problems = ({ damage, differing_keys: keys = [] }) => [
  damage && h('div', {}, badge(t('cluster.damaged'), 'warning'), ' ', damage),
  keys.length > 0 && h('div', {}, t('cluster.differs', { keys: keys.join(', ') })),
];

/** @param {ClusterNode} node */
function handOver({ name }) {
  formDialog(t('cluster'), h('p', {}, t('cluster.hand_over_question', { name })), t('cluster.hand_over'), () =>
    request('POST', `cluster/handover/${encodeURIComponent(name)}`).then(() => t('cluster.handed_over', { name })),
  );
}

/** @param {ClusterNode} node */
const role = (node) => [
  node.role,
  ' ',
  node.role === 'follower' &&
    node.reachable &&
    hasTag('administrator') &&
    button(t('cluster.hand_over'), () => handOver(node)),
];

/** @type {Column<ClusterNode>[]} */
const COLUMNS = [
  textColumn('name', 'name'),
  textColumn('address', 'address'),
  { head: 'cluster.role', cell: role },
  { head: 'cluster.behind', cell: lag },
  { head: 'cluster.free', cell: (it) => (typeof it.free_bytes === 'number' ? sayBytes(it.free_bytes) : '') },
  textColumn('node.version', 'version'),
  { head: 'cluster.problems', cell: problems },
];

export const clusterNodes = () =>
  live('cluster', (/** @type {Cluster} */ it) => [
    it.name &&
      facts([
        ['node.cluster', it.name],
        ['cluster.term', it.term],
        ['cluster.preferred', it.preferred],
      ]),
    it.nodes.length ? table(COLUMNS, it.nodes) : h('p', { class: 'empty' }, t('cluster.alone')),
  ]);
