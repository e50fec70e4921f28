// Arguments and the keys of policies: fields to set them, and a table of who has set what.
import { addressOf } from '../core/address.js';
import { h } from '../core/dom.js';
import { saySetting, t } from '../core/words.js';
import { badge } from './blocks.js';
import { checkField, selectField, textField } from './fields.js';
import { fieldGrid } from './forms.js';
import { table } from './table.js';
import { durationField, intervalField, jsonField, nameField, numberField, sizeField } from './value-fields.js';

/**
 * @param {string} prefix "x-" for arguments
 * @param {() => string} vhost
 * @param {Table} given
 * @param {boolean} limitsOnly as for an operator policy
 */
export function settingFields(prefix, vhost, given = {}, limitsOnly = false) {
  const number = (/** @type {string} */ key) => (typeof given[key] === 'number' ? given[key] : undefined);
  const text = (/** @type {string} */ key) => String(given[key] ?? '');
  const exchangeField = (/** @type {TextKey} */ label, /** @type {string} */ key) =>
    nameField(label, () => 'exchange', vhost, { value: text(key) });
  /** @type {Record<string, Field<unknown>>} */
  const known = {
    'message-ttl': durationField('setting.ttl', number('message-ttl')),
    'max-length': numberField('setting.length', number('max-length')),
    'max-length-bytes': sizeField('setting.bytes', number('max-length-bytes')),
    overflow: selectField(
      'setting.overflow',
      [
        ['', t('unset')],
        ['drop-head', t('setting.drop')],
        ['reject-publish', t('setting.reject')],
        ['reject-publish-dlx', t('setting.reject_dlx')],
      ],
      text('overflow'),
    ),
    expires: durationField('setting.expires', number('expires')),
    'delivery-limit': numberField('setting.deliveries', number('delivery-limit'), -1),
    ...(!limitsOnly && {
      'dead-letter-exchange': exchangeField('setting.dlx', 'dead-letter-exchange'),
      'dead-letter-routing-key': textField('setting.dlk', { value: text('dead-letter-routing-key') }),
      'consumer-timeout': durationField('setting.timeout', number('consumer-timeout')),
    }),
    ...(!limitsOnly && {
      'max-age': intervalField('setting.age', text('max-age')),
      'stream-max-segment-size-bytes': sizeField('setting.segment', number('stream-max-segment-size-bytes')),
    }),
    ...(prefix && {
      'stream-key-ttl': intervalField('setting.key_ttl'),
      'stream-key-header': textField('setting.key_header', {}, t('setting.key_hint')),
    }),
    ...(!limitsOnly && !prefix && { 'alternate-exchange': exchangeField('alternate', 'alternate-exchange') }),
    ...(prefix && {
      'max-priority': numberField('setting.priority'),
      'single-active-consumer': checkField('setting.single'),
    }),
  };
  const typed = () =>
    Object.fromEntries(
      Object.entries(known)
        .filter(([, field]) => !field.node.hidden)
        .map(([key, field]) => [prefix + key, field.value])
        .filter(([, value]) => value || value === 0),
    );
  // What no field can hold, such as the empty name of the default exchange, is among the others.
  const others = jsonField(
    'setting.others',
    Object.fromEntries(Object.entries(given).filter(([key]) => !(key in typed()))),
  );
  return {
    node: fieldGrid(...Object.values(known), others),
    /**
     * What is hidden keeps its text, and does not count.
     * @param {'queues' | 'streams' | 'all'} kind
     */
    showFor(kind) {
      for (const [key, { node }] of Object.entries(known))
        node.hidden = key !== 'max-length-bytes' && kind === (/^stream-|^max-age/.test(key) ? 'queues' : 'streams');
    },
    /** @returns {Table} */
    get value() {
      return { ...others.value, ...typed() };
    },
    /** @type {[RegExp, Field<unknown>][]} */
    suspects: [
      ...Object.entries(known).map(
        ([key, field]) => /** @type {[RegExp, Field<unknown>]} */ ([new RegExp(`${key}'`), field]),
      ),
      [/invalid arg|recognised/, others],
    ],
  };
}

/** @param {{vhost: string, settings: Setting[]}} object */
export const settingTable = ({ vhost, settings }) =>
  table(
    [
      { head: 'setting', cell: (it) => it.key },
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
