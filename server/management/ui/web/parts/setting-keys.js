// The arguments and policy keys that have a form field. docs/queues-and-policies.md and docs/exchanges.md define them.
import { t } from '../core/words.js';
import { checkField, selectField, textField } from './fields.js';
import { decimalField, durationField, intervalField, nameField, numberField, sizeField } from './value-fields.js';

/** @typedef {(label: TextKey, given: unknown, vhost: () => string) => Field<unknown>} MakeField */

/** @param {unknown} given */
const asNumber = (given) => (typeof given === 'number' ? given : undefined);

/** @type {MakeField} */
const duration = (label, given) => durationField(label, asNumber(given));
/** @type {MakeField} */
const decimal = (label, given) => decimalField(label, asNumber(given));
/** @type {MakeField} */
const size = (label, given) => sizeField(label, asNumber(given));
/** @type {MakeField} */
const interval = (label, given) => intervalField(label, String(given ?? ''));
/** @type {MakeField} */
const flag = (label, given) => checkField(label, given === true);
/** @type {(min?: number) => MakeField} */
const count = (min) => (label, given) => numberField(label, asNumber(given), min);
/** @type {(hint?: TextKey) => MakeField} */
const text = (hint) => (label, given) => textField(label, { value: String(given ?? '') }, hint && t(hint));
/** @type {(kind: string) => MakeField} */
const nameOf = (kind) => (label, given, vhost) => nameField(label, () => kind, vhost, { value: String(given ?? '') });
/** @type {(...options: (string | string[])[]) => MakeField} */
const oneOf =
  (...options) =>
  (label, given) =>
    selectField(label, [['', t('unset')], ...options], String(given ?? ''));

const overflow = oneOf(
  ['drop-head', t('setting.drop')],
  ['reject-publish', t('setting.reject')],
  ['reject-publish-dlx', t('setting.reject_dlx')],
);
const routingType = oneOf('direct', 'fanout', 'topic', 'headers', 'x-router', 'x-mqtt-topic', 'x-consistent-hash');

const QUEUES = ['classic', 'quorum'];
const STREAMS = ['stream'];
const ROUTERS = ['x-router'];
const HASHING = ['x-consistent-hash'];
const DEDUPLICATING = ['x-message-deduplication'];

/**
 * @typedef {[argument: string, label: TextKey, make: MakeField, types: string[], inPolicy?: PolicyUse]} SettingKey
 *   `types` has the queue or exchange types that the argument applies to; "exchange" stands for all exchanges.
 *   It is empty for a key that only a policy can set.
 * @typedef {{key?: string, operator?: boolean, types?: string[]}} PolicyUse
 *   The policy key is the argument without "x-", and applies to the same types, unless this says otherwise.
 */

const POLICY = {};
const FEDERATED = { types: [...QUEUES, 'exchange'] };
const OPERATOR = { operator: true };
const EXPECTED = { operator: true, types: [...QUEUES, 'exchange'] };

/** @type {[TextKey, SettingKey[]][]} */
export const SETTING_GROUPS = [
  [
    'group.limits',
    [
      ['x-message-ttl', 'setting.ttl', duration, QUEUES, OPERATOR],
      ['x-expires', 'setting.expires', duration, QUEUES, OPERATOR],
      ['x-max-length', 'setting.length', count(), QUEUES, OPERATOR],
      ['x-max-length-bytes', 'setting.bytes', size, [...QUEUES, ...STREAMS], OPERATOR],
      ['x-overflow', 'setting.overflow', overflow, QUEUES, OPERATOR],
    ],
  ],
  [
    'group.dead_letters',
    [
      ['x-dead-letter-exchange', 'setting.dlx', nameOf('exchange'), QUEUES, POLICY],
      ['x-dead-letter-routing-key', 'setting.dlk', text(), QUEUES, POLICY],
      ['x-delivery-limit', 'setting.deliveries', count(-1), QUEUES, OPERATOR],
      ['x-dead-letter-strategy', 'setting.strategy', oneOf('at-most-once', 'at-least-once'), ['quorum'], POLICY],
      ['expected-discards', 'setting.expected', text('setting.expected_hint'), [], EXPECTED],
    ],
  ],
  [
    'group.retries',
    [
      ['x-delayed-retry-type', 'setting.retry_type', oneOf('all', 'failed', 'returned', 'disabled'), QUEUES, OPERATOR],
      ['x-delayed-retry-min', 'setting.retry_min', duration, QUEUES, OPERATOR],
      ['x-delayed-retry-max', 'setting.retry_max', duration, QUEUES, OPERATOR],
      ['x-delayed-retry-backoff', 'setting.retry_backoff', oneOf('linear', 'exponential'), QUEUES, OPERATOR],
      ['requeue-order', 'setting.requeue_order', oneOf('give-way', 'strict'), [], { ...OPERATOR, types: ['quorum'] }],
    ],
  ],
  [
    'group.stream',
    [
      ['x-max-age', 'setting.age', interval, STREAMS, POLICY],
      ['x-stream-max-segment-size-bytes', 'setting.segment', size, STREAMS, POLICY],
      ['x-stream-key-ttl', 'setting.key_ttl', interval, STREAMS],
      ['x-stream-key-header', 'setting.key_header', text('setting.key_hint'), STREAMS],
    ],
  ],
  [
    'group.consumers',
    [
      ['x-group-by', 'setting.group_by', text('setting.group_by_hint'), QUEUES, POLICY],
      ['x-group-concurrency', 'setting.group_concurrency', count(), QUEUES, OPERATOR],
      ['x-delivery-rate', 'setting.rate', decimal, QUEUES, OPERATOR],
      ['x-max-priority', 'setting.priority', count(), QUEUES],
      ['x-consumer-timeout', 'setting.timeout', duration, [...QUEUES, ...STREAMS], { types: QUEUES }],
      ['x-single-active-consumer', 'setting.single', flag, QUEUES],
      ['x-message-deduplication', 'setting.deduplication', flag, QUEUES, { key: 'x-message-deduplication' }],
      ['x-paused', 'setting.paused', flag, QUEUES, OPERATOR],
    ],
  ],
  [
    'group.exchange',
    [
      ['alternate-exchange', 'alternate', nameOf('exchange'), ['exchange'], POLICY],
      ['x-delayed-type', 'setting.delayed_type', routingType, ['x-delayed-message']],
      ['hash-header', 'setting.hash_header', text(), HASHING],
      ['hash-property', 'setting.hash_property', oneOf('correlation_id', 'message_id', 'timestamp'), HASHING],
      ['x-cache-size', 'setting.cache_size', count(1), DEDUPLICATING],
      ['x-cache-ttl', 'setting.cache_ttl', duration, DEDUPLICATING],
      ['x-cache-persistence', 'setting.cache_persistence', oneOf('memory', 'disk'), DEDUPLICATING, POLICY],
      ['x-recent-history-length', 'setting.history_length', count(1), ['x-recent-history']],
    ],
  ],
  [
    'group.router',
    [
      ['x-conflict', 'setting.conflict', oneOf('all', 'first', 'last', 'latest', 'share', 'reject'), ROUTERS,
        { key: 'x-conflict' }],
      ['x-control-queue', 'setting.control_queue', nameOf('queue'), ROUTERS, { key: 'x-control-queue' }],
      ['x-announce-exchange', 'setting.announce', nameOf('exchange'), ROUTERS, { key: 'x-announce-exchange' }],
      ['x-max-examined-body', 'setting.examined_body', size, ROUTERS, { key: 'x-max-examined-body' }],
      ['x-declare-queues', 'setting.declare_queues', flag, ROUTERS, { key: 'x-declare-queues' }],
      ['x-decompress', 'setting.decompress', flag, ROUTERS, { key: 'x-decompress' }],
    ],
  ],
  [
    'group.federation',
    [
      ['federation-upstream', 'federation.upstream', text(), [], FEDERATED],
      ['federation-upstream-set', 'federation.set', text('federation.set_hint'), [], FEDERATED],
      ['federation-upstream-pattern', 'federation.pattern', text(), [], FEDERATED],
    ],
  ],
];

/** The arguments of the manual that have no field among the settings. */
export const ARGUMENTS_WITHOUT_FIELD = [
  'x-queue-type',
  'x-queue-mode',
  'x-queue-version',
  'x-queue-master-locator',
  'x-queue-leader-locator',
  'x-max-in-memory-length',
  'x-max-in-memory-bytes',
  'x-quorum-initial-group-size',
  'x-initial-cluster-size',
  'x-stream-filter-size-bytes',
];

/** The types that each value of a policy's `apply-to` includes. */
export const TYPES_OF_TARGET = {
  queues: [...QUEUES, ...STREAMS],
  exchanges: ['exchange', ...ROUTERS, ...DEDUPLICATING],
  all: [...QUEUES, ...STREAMS, 'exchange', ...ROUTERS, ...DEDUPLICATING],
  classic_queues: ['classic'],
  quorum_queues: ['quorum'],
  streams: STREAMS,
};
