// The sessions and links of an AMQP 1.0 connection.
import { at } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { sayCount, t } from '../core/words.js';
import { aside, badge, linkTo, section } from './blocks.js';
import { numberColumn, table, textColumn } from './table.js';

// A connection can have thousands of links, and the tables are drawn again at each refresh.
const ROWS_SHOWN = 200;

/**
 * @template Row
 * @param {TextKey} title
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 */
const listSection = (title, columns, rows) =>
  section(
    title,
    table(columns, rows.slice(0, ROWS_SHOWN)),
    rows.length > ROWS_SHOWN && aside(t('and_more', { n: rows.length - ROWS_SHOWN })),
  );

/** @type {Column<Amqp10Link & InSession>[]} */
const LINK_FIGURES = [
  numberColumn('amqp10.session', 'channel_number'),
  {
    head: 'amqp10.credit',
    number: true,
    cell: (it) => (it.credit > 0 ? sayCount(it.credit) : badge(t('amqp10.no_credit'), 'notice')),
  },
  numberColumn('amqp10.deliveries', 'delivery_count'),
];

/** @type {Column<IncomingLink & InSession>[]} */
const INCOMING_COLUMNS = [
  textColumn('amqp10.link', 'link_name'),
  { head: 'address', cell: (it) => (it.target_address ? h('code', {}, it.target_address) : t('amqp10.any_address')) },
  ...LINK_FIGURES,
  numberColumn('channel.unconfirmed', 'unconfirmed_messages'),
];

/**
 * @param {string} vhost
 * @returns {Column<OutgoingLink & InSession>[]}
 */
const outgoingColumns = (vhost) => [
  textColumn('amqp10.link', 'link_name'),
  { head: 'address', cell: (it) => it.source_address && h('code', {}, it.source_address) },
  { head: 'queue', cell: (it) => it.queue_name && linkTo('queue', { vhost, name: it.queue_name }) },
  { head: 'amqp10.filters', cell: (it) => it.filter.map(({ name, value }) => h('div', {}, `${name}: ${value}`)) },
  ...LINK_FIGURES,
];

/** @type {Column<Amqp10Session>[]} */
const SESSION_COLUMNS = [
  { head: 'amqp10.session', cell: (it) => String(it.channel_number) },
  numberColumn('amqp10.incoming_window', 'incoming_window'),
  numberColumn('amqp10.remote_window', 'remote_incoming_window'),
  numberColumn('unacked', 'outgoing_unsettled_deliveries'),
];

/** @param {Client} client */
export const amqp10Sessions = ({ name, vhost }) =>
  live(at`connections/${name}/sessions`, (/** @type {Amqp10Session[]} */ sessions) => {
    const incoming = sessions.flatMap((it) => it.incoming_links.map((link) => ({ ...it, ...link })));
    const outgoing = sessions.flatMap((it) => it.outgoing_links.map((link) => ({ ...it, ...link })));
    return [
      listSection('amqp10.incoming', INCOMING_COLUMNS, incoming),
      listSection('amqp10.outgoing', outgoingColumns(vhost), outgoing),
      listSection('amqp10.sessions', SESSION_COLUMNS, sessions),
    ];
  });
