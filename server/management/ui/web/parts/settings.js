// Shows which arguments and policies apply to a queue or an exchange.
import { addressOf } from '../core/address.js';
import { h } from '../core/dom.js';
import { saySetting, t } from '../core/words.js';
import { badge } from './blocks.js';
import { table } from './table.js';

/** @param {{vhost: string, settings: Setting[]}} object */
export const settingTable = ({ vhost, settings }) =>
  table(
    [
      { head: 'setting', cell: (it) => h('code', {}, it.key) },
      {
        head: 'value',
        cell: (it) => [saySetting(it.key, it.value), ' ', !it.in_force && badge(t('setting.ignored'), 'warning')],
      },
      {
        head: 'setting.source',
        cell: (it) => [
          t(`source.${it.source}`),
          ' ',
          it.policy &&
            h('a', { href: addressOf('policies', { in: vhost, filter: it.policy, tab: it.source }) }, it.policy),
        ],
      },
    ],
    settings,
    'setting.none',
  );

/** @param {{durable: boolean, auto_delete: boolean, exclusive?: boolean, internal?: boolean}} object */
export const sayFeatures = (object) =>
  /** @type {const} */ (['durable', 'auto_delete', 'exclusive', 'internal'])
    .filter((it) => object[it])
    .map((it) => t(`feature.${it}`))
    .join(', ');
