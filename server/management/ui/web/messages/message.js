// How one message is shown.
import { param } from '../core/address.js';
import { h } from '../core/dom.js';
import { sayBytes, sayCount, sayDuration, sayTime, sayValue, t, yesOrNo } from '../core/words.js';
import { aside, badge, bar, exchangeName, facts, linkTo, section, valueList } from '../parts/blocks.js';
import { table } from '../parts/table.js';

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
 * Only white space changes: numbers, escapes and the order of keys stay as they were sent.
 * @param {string} text
 */
function laidOut(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = (change = 0) => '\n' + '  '.repeat(Math.min((depth += change), 20));
  return text.replace(/"(?:\\.|[^"\\])*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    return token === ',' ? token + newLine() : token === ':' ? ': ' : token.trim();
  });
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
 * @param {Message} message
 * @param {Content} actions
 */
export function messageDetails(message, actions = '') {
  const { headers = {}, ...properties } = message.properties;
  const binary = message.payload_encoding === 'base64' || /[^\P{Cc}\t\r\n]/u.test(message.payload);
  const bytes = bodyBytes(message);
  const deaths = deathsOf(message);
  const ownHeaders = Object.entries(headers).filter(([key]) => key !== 'x-death' || !deaths.length);
  return h(
    'details',
    {},
    h(
      'summary',
      {},
      message.id !== undefined && `#${message.id} `,
      h('b', {}, message.routing_key),
      ' ',
      aside(
        [
          sayBytes(message.payload_bytes),
          message.age_ms !== undefined && t('message.age', { time: sayDuration(message.age_ms) }),
        ]
          .filter(Boolean)
          .join(', '),
      ),
      ' ',
      deaths.length > 0 &&
        badge(t('message.died', { reason: sayValue(deaths[0].reason), queue: String(deaths[0].queue) }), 'warning'),
      h('code', {}, binary ? t('message.binary') : message.payload.slice(0, 200)),
    ),
    h('pre', { tabindex: 0, class: binary && 'hex' }, binary ? hexDump(bytes) : laidOut(message.payload)),
    bar(bytes.length < message.payload_bytes && aside(t('message.cut', { size: sayBytes(bytes.length) })), actions),
    facts([
      ['exchange', exchangeName(message.exchange)],
      ['redelivered', yesOrNo(message.redelivered)],
      [
        'message.position',
        message.position !== undefined && !('x-stream-offset' in headers) && sayCount(message.position + 1),
      ],
    ]),
    valueList(properties),
    ownHeaders.length > 0 && section('headers', valueList(Object.fromEntries(ownHeaders))),
    deaths.length > 0 && section('death.history', table(DEATH_COLUMNS, deaths)),
  );
}
