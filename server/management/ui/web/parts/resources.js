// Memory, disk and descriptors against their limits.
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { sayBytes, t } from '../core/words.js';
import { facts } from './blocks.js';

/**
 * @param {string} text
 * @param {number} share at 1 the limit is reached
 */
const gauge = (text, share) => [
  text,
  h('meter', { value: share, low: 0.8, high: 0.99, optimum: 0, 'aria-hidden': 'true' }),
];

export const resourceTiles = () =>
  live(
    'nodes?columns=mem_used,mem_limit,disk_free,disk_free_limit,fd_used,fd_total',
    (/** @type {BrokerNode[]} */ [it]) =>
      facts(
        [
          [
            'memory',
            gauge(
              t('node.used', { now: sayBytes(it.mem_used), limit: sayBytes(it.mem_limit) }),
              it.mem_used / it.mem_limit,
            ),
          ],
          [
            'disk',
            gauge(
              t('node.free', { now: sayBytes(it.disk_free), limit: sayBytes(it.disk_free_limit) }),
              it.disk_free_limit / (it.disk_free || 1),
            ),
          ],
          ['node.files', gauge(t('node.used', { now: it.fd_used, limit: it.fd_total }), it.fd_used / it.fd_total)],
        ],
        'tiles gauges',
      ),
  );
