// Connections, channels and consumers as rows, wherever they are listed.
import { h } from '../core/dom.js';
import { hasTag, session } from '../core/session.js';
import { bytesPerSecond, sayCount, sayDuration, saySettings, sayTime, t } from '../core/words.js';
import { aside, badge, badges, linkTo, nowrap, vhostNote } from './blocks.js';
import { stuckBadge } from './stuck-clients.js';
import { numberColumn, rateColumn, textColumn } from './table.js';

/** @typedef {Pick<Client, 'name' | 'user'> & Partial<Client>} NamedClient */

/**
 * Returns an empty string unless the client has sent this property as text.
 * @param {NamedClient} client
 * @param {string} name
 */
export function clientProperty({ client_properties: properties }, name) {
  return typeof properties?.[name] === 'string' ? properties[name] : '';
}

/** @param {NamedClient} client */
export const clientName = (client) =>
  client.user_provided_name || clientProperty(client, 'client_id') || client.container_id || client.name.split(' -> ')[0];
/**
 * Only those who watch may open the connections of others.
 * @param {NamedClient} client
 */
export const clientLink = (client) =>
  hasTag('monitoring') || client.user === session.name
    ? linkTo('client', { name: client.name }, clientName(client))
    : clientName(client);

/**
 * @param {string} view
 * @param {string} vhost
 * @param {string[]} names
 */
export const linkList = (view, vhost, names, most = 3) =>
  names.length > 0 && [
    names.slice(0, most).map((name, i) => [i > 0 && ', ', linkTo(view, { vhost, name })]),
    names.length > most && [' ', aside(t('and_more', { n: names.length - most }))],
  ];

/** @param {Client} client */
export const stateBadge = (client) =>
  (client.state === 'running' && stuckBadge(client)) ||
  badge(t(`state.${client.state}`), client.state === 'running' ? 'done' : 'warning');

/** @type {Column<Client>} */
export const ADDRESS_COLUMN = {
  head: 'address',
  sort: 'peer_host',
  cell: ({ peer_host: host, peer_port: port }) => nowrap(host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`),
};

/** @param {Consumer} consumer */
function consumerDetails({ arguments: given, ...it }) {
  const others = Object.fromEntries(Object.entries(given).filter(([key]) => key !== 'x-rule'));
  return [
    it.consumer_tag,
    ' ',
    badges(
      it.messages_unacknowledged > 0 && stuckBadge({ vhost: it.queue.vhost, consumes: [it.queue.name] }),
      it.offset_lag !== undefined && badge(t('consumer.lag', { n: it.offset_lag })),
      !it.active && badge(t('consumer.waits')),
      it.exclusive && badge(t('feature.exclusive')),
      !it.ack_required && badge(t('consumer.no_ack')),
      aside(saySettings(others)),
    ),
  ];
}

/** @param {Consumer} consumer */
function sayConsumerLimit({ credit, prefetch_count: prefetch }) {
  if (credit !== undefined) return t('amqp10.credit_left', { n: credit });
  return prefetch ? sayCount(prefetch) : t('no_limit');
}

/** @type {Column<Consumer>[]} */
export const CONSUMER_COLUMNS = [
  { head: 'client', cell: ({ channel_details: it }) => clientLink({ ...it, name: it.connection_name }) },
  { head: 'queue', sort: 'queue.name', cell: (it) => linkTo('queue', it.queue) },
  { head: 'consumer.tag', cell: consumerDetails },
  {
    head: 'consumer.selector',
    cell: ({ arguments: { 'x-rule': rule } }) => typeof rule === 'string' && h('code', {}, rule),
  },
  { ...numberColumn('prefetch', 'prefetch_count'), cell: sayConsumerLimit },
  numberColumn('unacked', 'messages_unacknowledged'),
  numberColumn('consumer.time', 'ack_time_ms', sayDuration),
];

/** @type {Column<Channel>[]} */
export const CHANNEL_COLUMNS = [
  { head: 'channel', sort: 'name', cell: (it) => linkTo('channel', it, it.name.replace(/ -> \S+/, '')) },
  textColumn('user', 'user'),
  {
    head: 'channel.mode',
    cell: (it) => (it.confirm ? t('channel.confirms') : it.transactional && t('channel.transactions')),
  },
  numberColumn('consumers', 'consumer_count'),
  numberColumn('prefetch', 'prefetch_count', (n) => (n ? sayCount(n) : t('no_limit'))),
  numberColumn('unacked', 'messages_unacknowledged'),
  numberColumn('channel.unconfirmed', 'messages_unconfirmed', sayCount, true),
  numberColumn('channel.uncommitted', 'messages_uncommitted', sayCount, true),
  rateColumn('in', 'publish'),
  rateColumn('out', 'deliver_get'),
  rateColumn('acked', 'ack', true),
  rateColumn('redelivered', 'redeliver', true),
];

/** @param {Client} client */
function foldedChannels({ name, protocol, channels, first_channels }) {
  const line = (/** @type {Client['first_channels'][0]} */ it) =>
    h(
      'li',
      {},
      linkTo('channel', { name: `${name} (${it.number})` }, `#${it.number}`),
      ' ',
      aside(t('client.channel', it)),
    );
  return (
    channels > 0 &&
    protocol.includes('AMQP') &&
    h(
      'details',
      {},
      h('summary', { class: 'nowrap' }, t('client.channels', { n: channels })),
      h('ul', { class: 'rows' }, first_channels.map(line)),
    )
  );
}

/** @type {Column<Client>[]} */
export const CLIENT_COLUMNS = [
  { head: 'client', sort: 'user_provided_name', cell: (it) => [clientLink(it), ' ', vhostNote(it)] },
  textColumn('user', 'user'),
  ADDRESS_COLUMN,
  { head: 'node.protocol', sort: 'protocol', cell: (it) => nowrap(it.protocol) },
  { head: 'state', sort: 'state', fields: 'state,consumes', cell: stateBadge },
  { head: 'client.consumes', sort: 'consumes', cell: (it) => linkList('queue', it.vhost, it.consumes) },
  { head: 'client.publishes', sort: 'publishes_to', cell: (it) => linkList('exchange', it.vhost, it.publishes_to) },
  { head: 'channels', sort: 'channels', fields: 'channels,protocol', cell: foldedChannels },
  {
    head: 'in',
    sort: 'recv_oct_details.rate',
    number: true,
    optional: true,
    cell: (it) => bytesPerSecond(it.recv_oct_details.rate),
  },
  {
    head: 'out',
    sort: 'send_oct_details.rate',
    number: true,
    optional: true,
    cell: (it) => bytesPerSecond(it.send_oct_details.rate),
  },
  textColumn('client.tls', 'ssl_protocol', true),
  numberColumn('client.heartbeat', 'timeout', (s = 0) => (s ? sayDuration(s * 1000) : t('no')), true),
  numberColumn('client.since', 'connected_at', (ms = 0) => sayTime(ms), true),
  {
    head: 'client.library',
    sort: 'client_properties.product',
    optional: true,
    cell: (it) => clientProperty(it, 'product'),
  },
];
