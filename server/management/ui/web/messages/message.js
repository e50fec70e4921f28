// How one message is shown.
import { param } from '../core/address.js';
import { h } from '../core/dom.js';
import {
  sayBytes,
  sayCount,
  sayDuration,
  sayTime,
  sayTimeAndAge,
  sayValue,
  shortened,
  spellDuration,
  t,
  yesOrNo,
} from '../core/words.js';
import { aside, badge, bar, exchangeName, linkTo, pairs, section, valueList } from '../parts/blocks.js';
import { highlightJson, jsonBlock } from '../parts/json.js';
import { table } from '../parts/table.js';

// The latest time that a Date can hold.
const MAX_DATE_MS = 8.64e15;

/** @param {Message} message */
export const bodyBytes = ({ payload, payload_encoding }) =>
  payload_encoding === 'base64'
    ? Uint8Array.from(atob(payload), (c) => c.charCodeAt(0))
    : new TextEncoder().encode(payload);

/** @param {Uint8Array} bytes */
function hexDump(bytes) {
  const lines = [];
  for (let offset = 0; offset < bytes.length; offset += 16) {
    const row = [...bytes.subarray(offset, offset + 16)];
    lines.push(
      [
        offset.toString(16).padStart(4, '0'),
        row
          .map((n) => n.toString(16).padStart(2, '0'))
          .join(' ')
          .padEnd(47),
        String.fromCharCode(...row).replace(/[^ -~]/g, '.'),
      ].join('  '),
    );
  }
  return lines.join('\n');
}

/**
 * A client may have written that header, so it can hold anything.
 * @param {Message} message
 * @returns {Table[]}
 */
export function deathsOf(message) {
  const deaths = message.properties.headers?.['x-death'];
  return Array.isArray(deaths) ? deaths.filter((it) => typeof it?.queue === 'string') : [];
}

/** @param {Discard} discard */
export function sayDiscard({ reason, kind, source, user }) {
  const values = { reason: reason.replaceAll('_', ' '), source: shortened(source, 64) };
  const text = t(kind === 'queue' ? 'discarded.queue' : 'discarded.exchange', values);
  return user ? `${text} ${t('discarded.by', { user: shortened(user, 32) })}` : text;
}

/** @type {Column<Table>[]} */
const DEATH_COLUMNS = [
  { head: 'death.queue', cell: (it) => linkTo('queue', { vhost: param('vhost'), name: String(it.queue) }) },
  { head: 'reason', cell: (it) => sayValue(it.reason) },
  { head: 'death.count', cell: (it) => sayValue(it.count) },
  { head: 'time', cell: (it) => typeof it.time === 'number' && sayTime(it.time * 1000) },
  { head: 'exchange', cell: (it) => sayValue(it.exchange) },
  { head: 'key', cell: (it) => sayValue(it['routing-keys']) },
];

/**
 * @param {string} name of a property
 * @param {unknown} value
 */
function sayProperty(name, value) {
  if (name === 'delivery_mode' && (value === 1 || value === 2))
    return t(value === 2 ? 'message.persistent' : 'message.transient');
  if (name === 'expiration' && /^\d{1,15}$/.test(String(value))) return `${value} (${spellDuration(Number(value))})`;
  if (name !== 'timestamp' || typeof value !== 'number' || value > MAX_DATE_MS) return sayValue(value);
  // AMQP defines seconds, but many clients send milliseconds. As seconds, those would be after the year 5000.
  return [sayTimeAndAge(value < 1e11 ? value * 1000 : value), ' ', aside(value)];
}

/** @param {string} payload */
function firstLine(payload) {
  const start = payload.slice(0, 200);
  return /^\s*[{[]/.test(start) ? highlightJson(start) : start;
}

/**
 * @param {Message} message
 * @param {Content} actions
 */
export function messageDetails(message, actions = '') {
  const { headers = {}, ...properties } = message.properties;
  const text = message.payload_text ?? (message.payload_encoding === 'base64' ? null : message.payload);
  const binary = text === null || /[^\P{Cc}\t\r\n]/u.test(text);
  const subject = message.amqp10_properties?.subject;
  const bytes = bodyBytes(message);
  const deaths = deathsOf(message);
  // An AMQP 1.0 consumer can say why it has rejected or requeued the message.
  const reason = headers['x-opt-reason'];
  const ownHeaders = Object.entries(headers).filter(([key]) => key !== 'x-death' || !deaths.length);
  return h(
    'details',
    {},
    h(
      'summary',
      {},
      message.id !== undefined && h('span', { class: 'faint' }, `#${message.id} `),
      h('b', {}, message.routing_key),
      ' ',
      subject && [badge(shortened(subject, 64)), ' '],
      aside(
        [
          sayBytes(message.payload_bytes),
          message.age_ms !== undefined && t('message.age', { time: sayDuration(message.age_ms) }),
        ]
          .filter(Boolean)
          .join(', '),
      ),
      ' ',
      message.discard && [badge(sayDiscard(message.discard), 'warning'), ' '],
      deaths.length > 0 &&
        badge(t('message.died', { reason: sayValue(deaths[0].reason), queue: String(deaths[0].queue) }), 'warning'),
      typeof reason === 'string' && [' ', badge(shortened(reason, 80), 'warning')],
      h('code', {}, binary ? t('message.binary') : firstLine(text)),
    ),
    binary ? h('pre', { tabindex: 0, class: 'hex' }, hexDump(bytes)) : jsonBlock(text),
    bar(bytes.length < message.payload_bytes && aside(t('message.cut', { size: sayBytes(bytes.length) })), actions),
    section(
      'message.properties',
      pairs([
        [t('exchange'), exchangeName(message.exchange)],
        [t('redelivered'), message.redelivered !== undefined && yesOrNo(message.redelivered)],
        [
          t('message.position'),
          message.position !== undefined && !('x-stream-offset' in headers) && sayCount(message.position + 1),
        ],
        ...Object.entries({ ...message.amqp10_properties, ...properties }).map(
          ([name, value]) => /** @type {[string, Content]} */ ([name, sayProperty(name, value)]),
        ),
      ]),
    ),
    ownHeaders.length > 0 && section('headers', valueList(Object.fromEntries(ownHeaders))),
    deaths.length > 0 && section('death.history', table(DEATH_COLUMNS, deaths)),
  );
}
